import { assert } from '@flotilla/runtime';
import type { Collection, Entry, OrderBy, Page, ReadOptions } from '@flotilla/transaction';
import { oneOf } from '../draws.ts';
import { all, type Caller, type Database, type Intent, itemAt } from './caller.ts';
import type { readKinds } from './everything-plan.ts';
import type { Read, Run, View } from './history.ts';
import type { Item, Place, Query, Shown } from './query.ts';

/** The reads that a collection, a snapshot and a transaction have in common. */
export type Items = Pick<
  Collection<Item>,
  'get' | 'getEntry' | 'has' | 'getMany' | 'scan' | 'keys' | 'count' | 'aggregate' | 'page' | 'by'
>;

type Way = (
  caller: Caller,
  items: Items,
  key: string,
  options?: ReadOptions,
) => Promise<Pick<Read, 'query' | 'answer'>>;

type Totals = {
  readonly group?: number | null;
  readonly count: number;
  readonly sum: number;
  readonly max: number | null;
};

/** The range of all items. */
export const allItems = { type: 'range', start: 'items/', end: 'items/~' } as const satisfies Query;

/** How long ago the snapshots of the past lie. */
export const pastMs = [3, 40, 300];

const staleBoundsMs = [20, 100, 400, 1_000, 5_000];

/** Each way makes one call. */
const ways = {
  async get({ random }, items, key, options) {
    const query = keysQuery([key]);
    const lot = random.fraction();
    if (lot < 0.15) return { query, answer: (await items.has(key, options)) ? [{ place: itemAt(key) }] : [] };
    if (lot < 0.5) return { query, answer: shownValues([key], [await items.get(key, options)]) };
    return { query, answer: shownEntries([await items.getEntry(key, options)]) };
  },
  async getMany(caller, items, key, options) {
    const keys = [...new Set([key, caller.drawKey(), caller.drawKey(), caller.drawKey()])];
    return { query: keysQuery(keys), answer: shownValues(keys, await items.getMany(keys, options)) };
  },
  async scan(caller, items, key, options) {
    const { query, range } = drawRange(caller, key);
    const limits = { reverse: caller.random.fraction() < 0.3, limit: oneOf(caller.random, [1, 3, 100, 100]) };
    const answer =
      caller.random.fraction() < 0.2
        ? (await all(items.keys({ ...range, ...limits }, options))).map((one) => ({ place: itemAt(one) }))
        : shownEntries(await all(items.scan({ ...range, ...limits }, options)));
    return { query: { ...query, ...limits }, answer };
  },
  async count(caller, items, key, options) {
    const { query, range } = drawRange(caller, key);
    if (caller.usesConditions(0.6))
      return readTotal(caller, query, (totals) => items.aggregate({ ...range, ...totals }, options));
    return { query, answer: await items.count(range, options) };
  },
  async page(caller, items, key, options) {
    const { query, range } = drawRange(caller, key);
    const limits = { reverse: caller.random.fraction() < 0.3, limit: caller.random.integer(1, 6) };
    if (caller.usesConditions(0.6))
      return readListing(caller, query, limits, (asked) => items.page({ ...range, ...asked, ...options }));
    const { entries } = await items.page({ ...range, ...limits, ...options });
    return { query: { ...query, ...limits }, answer: shownEntries(entries) };
  },
  async lookup(caller, items, key, options) {
    const { random, scene } = caller;
    const index = oneOf(random, scene.indexes);
    const rows = items.by(index.name);
    const { equals, rowPrefix } = index.lookupOf(scene.plan.keys.indexOf(key), random.integer(0, 3));
    const query = { type: 'index', index, rowPrefix } as const;
    const { condition, option } = caller.drawWhere();
    const some = { ...query, condition };
    const whole = { ...some, rowPrefix: '' };
    if (caller.usesConditions(0.25))
      return readTotal(caller, whole, (totals) => rows.aggregate({ ...option, ...totals }, options));
    if (caller.usesConditions(0.2))
      return readListing(caller, whole, { limit: 3 }, (asked) => rows.page({ ...option, ...asked, ...options }));
    const lookups: (() => ReturnType<Way>)[] = [
      async () => ({ query: { ...query, limit: 1 }, answer: shownEntries([await rows.getEntry(equals, options)]) }),
      async () => ({ query: some, answer: shownEntries(await all(rows.scan({ equals, ...option }, options))) }),
      async () => ({ query: whole, answer: shownEntries(await all(rows.scan(option, options))) }),
      async () => ({ query: whole, answer: await rows.count(option, options) }),
      async () => ({
        query: { ...whole, limit: 3 },
        answer: shownEntries((await rows.page({ limit: 3, ...option, ...options })).entries),
      }),
    ];
    // `getEntry` takes all fields of an index.
    const isGet = !Array.isArray(index.options.on) && random.fraction() < 0.4;
    return oneOf(random, isGet ? lookups.slice(0, 1) : lookups.slice(1))();
  },
} satisfies Record<string, Way>;

/** The calls that only read. */
export const readCalls: Record<(typeof readKinds)[number], (caller: Caller, key: string) => Promise<unknown>> = {
  get: (caller, key) => readAlone(caller, 'get', key),
  getMany: (caller, key) => readAlone(caller, 'getMany', key),
  scan: (caller, key) => readAlone(caller, 'scan', key),
  count: (caller, key) => readAlone(caller, 'count', key),
  page: (caller, key) => readAlone(caller, 'page', key),
  lookup: (caller, key) => readAlone(caller, 'lookup', key),
  snapshot(caller, key) {
    const maxStaleMs = drawStaleness(caller);
    const view: View =
      maxStaleMs === undefined ? { type: 'snapshot' } : { type: 'nearby', maxStaleMs, hasAllOwnWrites: true };
    return readSnapshot(caller, key, { kind: 'snapshot', view, footprint: ['items', 'counters'] }, { maxStaleMs });
  },
  'past snapshot'(caller, key) {
    const { history, plan } = caller.scene;
    const agoMs = oneOf(caller.random, pastMs);
    // The database's time is that of the scheduler's clock.
    const fromMs = plan.clocks === 'true' ? history.nowMs() - agoMs - 100 : Number.NEGATIVE_INFINITY;
    const view = { type: 'past', fromMs, toMs: Number.POSITIVE_INFINITY } as const;
    return readSnapshot(caller, key, { kind: 'past snapshot', view, footprint: ['items', 'counters'] }, { agoMs });
  },
  'reading transaction': (caller, key) =>
    caller.call({ kind: 'reading transaction', footprint: ['items'] }, (beginRun) =>
      caller.transact((tx) => readSome(caller, tx.in(caller.items) as Items, key, beginRun())),
    ),
};

/** Makes one to three reads of any kind in a snapshot or a transaction, one after another or at once. */
export async function readSome(
  caller: Caller,
  items: Items,
  key: string,
  run: Run,
  holdsAtCommit = false,
): Promise<void> {
  const { random, scene } = caller;
  const names = (Object.keys(ways) as (keyof typeof ways)[]).filter(
    (name) => name !== 'lookup' || scene.indexes.length > 0,
  );
  const read = async (at: number): Promise<void> => {
    const way = at === 0 && random.fraction() < 0.6 ? 'get' : oneOf(random, names);
    const { answer, query } = await ways[way](caller, items, at === 0 ? key : caller.drawKey(), undefined);
    run.read(query, answer, holdsAtCommit);
  };
  const turns = Array.from({ length: random.integer(1, 4) }, (_, at) => at);
  if (random.fraction() < 0.3) await Promise.all(turns.map(read));
  else for (const at of turns) await read(at);
}

/** Reads all entries and all lasting indexes of a database in one snapshot. */
export async function readWhole({ scene }: Caller, database: Database, run: Run): Promise<void> {
  const snapshot = await database.snapshot();
  const items = snapshot.in(database.collection<Item>('items'));
  run.read(allItems, shownEntries(await all(items.scan())));
  for (const index of scene.plan.features.has('builds') ? [] : scene.indexes)
    run.read({ type: 'index', index, rowPrefix: '' }, shownEntries(await all(items.by(index.name).scan())));
  for (const name of ['counters', 'aside'] as const) {
    const entries = await all(snapshot.in(database.collection<number>(name)).scan());
    const shown = entries.map(({ key, value, version }): Shown => ({ place: `${name}/${key}`, value, version }));
    run.read({ type: 'range', start: `${name}/`, end: `${name}/~` }, shown);
  }
}

/** The query for some items. */
export function keysQuery(keys: readonly string[]): Query {
  return { type: 'keys', places: keys.map(itemAt) };
}

/** The answer that has these values under these keys. */
export function shownValues(keys: readonly string[], values: readonly (Item | undefined)[]): Shown[] {
  return keys.flatMap((key, at) => (values[at] === undefined ? [] : [{ place: itemAt(key), value: values[at] }]));
}

/** The answer that has these items. */
export function shownEntries(entries: readonly (Entry<Item> | undefined)[]): Shown[] {
  return entries.flatMap((one) =>
    one === undefined ? [] : [{ place: itemAt(one.key), value: one.value, version: one.version }],
  );
}

/** Records the read of a number. */
export function noteNumber(run: Run, place: Place, value: number | undefined): void {
  run.read({ type: 'keys', places: [place] }, value === undefined ? [] : [{ place, value }]);
}

function readAlone(caller: Caller, kind: keyof typeof ways, key: string): Promise<unknown> {
  const maxStaleMs = drawStaleness(caller);
  const view: View =
    maxStaleMs === undefined ? { type: kind === 'get' ? 'key' : 'snapshot' } : { type: 'nearby', maxStaleMs };
  return caller.call({ kind, view, footprint: [kind === 'get' ? itemAt(key) : 'items'] }, async (beginRun) => {
    const { answer, query } = await ways[kind](caller, caller.items, key, { maxStaleMs });
    beginRun().read(query, answer);
  });
}

function readSnapshot(
  caller: Caller,
  key: string,
  intent: Intent,
  options: Parameters<Database['snapshot']>[0],
): Promise<unknown> {
  const { client, random, scene } = caller;
  return caller.call(intent, async (beginRun) => {
    const snapshot = await client.database.snapshot(options);
    const run = beginRun();
    // A nearby snapshot moves on if its versions are collected before its first read.
    if (intent.view?.type !== 'nearby' || !scene.collects) run.takenBy = scene.history.now();
    if (random.fraction() < 0.5) await scene.timers.sleep(random.integer(1, 100));
    await readSome(caller, snapshot.in(caller.items) as Items, key, run);
    if (scene.plan.kinds.includes('increment'))
      noteNumber(run, `counters/${key}`, await snapshot.in(client.database.collection<number>('counters')).get(key));
  });
}

function drawStaleness({ random, scene }: Caller): number | undefined {
  return scene.plan.features.has('nearby') && random.fraction() < 0.7 ? oneOf(random, staleBoundsMs) : undefined;
}

function drawRange(caller: Caller, key: string) {
  const { condition, option } = caller.drawWhere();
  const query = { ...allItems, condition };
  const lot = caller.random.fraction();
  if (lot < 0.6) return { range: option, query };
  if (lot < 0.8) return { range: { ...option, start: key }, query: { ...query, start: itemAt(key) } };
  return { range: { ...option, end: key }, query: { ...query, end: itemAt(key) } };
}

/** Asks for all totals, with or without groups, and gives one number of the result to the checker. */
async function readTotal(
  { conditionsRandom: random }: Caller,
  query: Exclude<Query, { readonly type: 'keys' }>,
  aggregate: (totals: {
    sum: 'id';
    max: 'id';
    groupBy?: 'team';
    orderBy?: { sum: 'desc' };
    limit?: number;
  }) => Promise<Totals | Totals[]>,
): ReturnType<Way> {
  const total = oneOf(random, ['sum', 'sum', 'max', undefined] as const);
  const team = random.fraction() < 0.4 ? random.integer(0, 3) : undefined;
  // The limit leaves room for every team.
  const order = team !== undefined && random.fraction() < 0.5 && ({ orderBy: { sum: 'desc' }, limit: 100 } as const);
  const result = await aggregate({ sum: 'id', max: 'id', ...(team !== undefined && { groupBy: 'team' }), ...order });
  if (order && Array.isArray(result))
    assert(
      result.every(({ sum }, at) => sum <= (result[at - 1]?.sum ?? Infinity)),
      'groups come in the order that was asked for',
    );
  const totals = Array.isArray(result) ? result.find(({ group }) => group === team) : result;
  return { query: { ...query, team, total }, answer: totals?.[total ?? 'count'] ?? 0 };
}

/** Asks for a page with an order, an offset and a total, or some of these, and gives its entries or its total to the checker. */
async function readListing(
  { conditionsRandom: random }: Caller,
  query: Exclude<Query, { readonly type: 'keys' }>,
  limits: { readonly limit: number; readonly reverse?: boolean },
  page: (asked: { orderBy: OrderBy<Item>; offset: number; total: boolean; limit: number }) => Promise<Page<Item>>,
): ReturnType<Way> {
  const team = oneOf(random, ['asc', 'desc', 'desc', undefined] as const);
  const sorted = team && { team, byId: random.fraction() < 0.5 };
  const orderBy = sorted ? { team: sorted.team, ...(sorted.byId && ({ id: 'desc' } as const)) } : {};
  const offset = oneOf(random, [0, 0, 1, 2]);
  const { entries, total } = await page({ ...limits, orderBy, offset, total: random.fraction() < 0.6 });
  if (total !== undefined && random.fraction() < 0.5) return { query, answer: total };
  return { query: { ...query, ...limits, sorted, offset }, answer: shownEntries(entries) };
}
