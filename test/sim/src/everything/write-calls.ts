import { ConditionError, type JoinCalls } from '@flotilla/transaction';
import { incrementWithinBounds } from './bounded-increments.ts';
import { type Caller, type Intent, itemAt } from './caller.ts';
import type { writeKinds } from './everything-plan.ts';
import type { Run } from './history.ts';
import { patchCounter, patchCounterIn, patchItem, patchItemIn } from './patches.ts';
import { collectionOf, type Item, keyOf, type Place } from './query.ts';
import { type Items, keysQuery, readSome, shownEntries, shownValues } from './read-calls.ts';

/** The calls that write. */
export const writeCalls: Record<(typeof writeKinds)[number], (caller: Caller, key: string) => Promise<unknown>> = {
  put: (caller, key) => put(caller, key, undefined),
  'mortal put': (caller, key) => put(caller, key, caller.random.integer(20, 600)),
  'conditional put': putOnCondition,
  delete: remove,
  update: (caller, key) =>
    caller.call({ ...caller.writing('update', [key], true), view: { type: 'key' } }, (beginRun) =>
      caller.items
        .update(key, (old) => {
          const [run, value] = [beginRun(), caller.drawItem(key)];
          run.read(keysQuery([key]), shownValues([key], [old]), true);
          run.writes.push({ type: 'put', place: itemAt(key), value, ttlMs: old && 'kept' });
          return value;
        })
        .then(() => {}),
    ),
  increment(caller, key) {
    if (caller.usesPatch()) return patchCounter(caller, key);
    return caller.boundsRandom.fraction() < 0.5
      ? incrementWithinBounds(caller, key)
      : increment(caller, `counters/${key}`, { kind: 'increment' });
  },
  touch: (caller, key) =>
    caller.call({ ...caller.writing('touch', [key], false), view: { type: 'key' } }, async (beginRun) => {
      const run = beginRun();
      run.writes.push({ type: 'touch', place: itemAt(key) });
      const exists = await caller.items.touch(key, caller.random.integer(200, 2_000));
      if (!exists) run.writes.pop();
      run.reads.push({
        query: keysQuery([key]),
        answer: exists ? [{ place: itemAt(key) }] : [],
        afterWrites: 0,
        holdsAtCommit: false,
      });
    }),
  async add(caller) {
    const value = caller.drawItem('');
    const key = await caller.call(caller.writing('add', [], false), (beginRun) => {
      beginRun().writes.push({ type: 'put', place: undefined, value });
      return caller.items.add(value);
    });
    if (key !== undefined) await remove(caller, key);
  },
  batch(caller, key) {
    const [gone, other] = [caller.drawKey(), caller.drawKey()];
    const puts = [...new Set([key, other])].map(
      (one) => ({ type: 'put', key: one, value: caller.drawItem(one) }) as const,
    );
    const deletions = gone === key || gone === other ? [] : [{ type: 'delete', key: gone } as const];
    return caller.call(caller.writing('batch', [key, other, gone], true), async (beginRun) => {
      const run = beginRun();
      for (const write of [...puts, ...deletions]) run.writes.push({ ...write, place: itemAt(write.key) });
      run.version = await caller.items.batch([...puts, ...deletions]);
    });
  },
  clear: (caller, key) =>
    caller.call({ kind: 'clear', footprint: ['items'], takesLocks: true }, (beginRun) => {
      const end = (Number.parseInt(key, 16) + 0x140).toString(16).slice(-3).padStart(3, 'f');
      const range = { start: key, end: end > key ? end : 'g' };
      const { condition, option } = caller.drawWhere();
      beginRun().writes.push({ type: 'clear', place: itemAt(range.start), end: itemAt(range.end), condition });
      return caller.items.clear({ ...range, ...option });
    }),
  transaction: (caller, key) =>
    caller.call(transacting(caller, 'transaction'), (beginRun) =>
      caller.transact((tx) => readAndWrite(caller, tx, key, beginRun(), false), 'snapshot'),
    ),
  'serializable transaction': (caller, key) =>
    caller.call(transacting(caller, 'serializable transaction'), (beginRun) =>
      caller.transact((tx) => readAndWrite(caller, tx, key, beginRun(), true), 'serializable'),
    ),
  'locking transaction': (caller, key) =>
    caller.call(transacting(caller, 'locking transaction'), (beginRun) =>
      caller.transact(async (tx, isSerializable) => {
        const [run, items] = [beginRun(), tx.in(caller.items)];
        run.read(keysQuery([key]), shownValues([key], [await items.getForUpdate(key)]), true);
        await readAndWrite(caller, tx, caller.drawKey(), run, isSerializable);
      }),
    ),
  'manual transaction': (caller, key) =>
    caller.call(transacting(caller, 'manual transaction'), async (beginRun) => {
      const isolation = caller.drawIsolation();
      await using tx = await caller.client.database.begin({ isolation });
      await readAndWrite(caller, tx, key, beginRun(), isolation === 'serializable');
      if (caller.random.fraction() < 0.8) return await tx.commit();
      // Only the last run of a call may commit.
      beginRun();
      await tx.rollback();
    }),
};

/** Adds a number that no other increment adds. */
export function increment(
  caller: Caller,
  place: Place,
  intent: Omit<Intent, 'footprint'>,
  timeoutMs?: number,
): Promise<unknown> {
  const by = caller.scene.nextId();
  return caller.call({ ...intent, footprint: [place] }, async (beginRun) => {
    const { writes } = beginRun();
    writes.push({ type: 'increment', place, by });
    const sum = await caller.client.database
      .collection<number>(collectionOf(place))
      .increment(keyOf(place), by, { timeoutMs });
    writes[0] = { type: 'increment', place, by, sum };
  });
}

/** The intent of a transaction, which may read any item, and patch any counter. */
export function transacting({ scene }: Caller, kind: string, further: Intent['footprint'] = []): Intent {
  const counters = scene.plan.features.has('patches') ? (['counters'] as const) : [];
  return { kind, footprint: ['items', ...counters, ...further], takesLocks: true };
}

/** The body of a transaction. It always writes `key`, so that its commit carries an id. Some bodies wait for nothing. */
export async function readAndWrite(
  caller: Caller,
  tx: JoinCalls,
  key: string,
  run: Run,
  isSerializable: boolean,
): Promise<void> {
  const { client, random } = caller;
  const items = tx.in(caller.items);
  if (random.fraction() < 0.8) await readSome(caller, items as unknown as Items, key, run, isSerializable);
  const other = caller.drawKey();
  const lot = random.fraction();
  if (other !== key && lot < 0.25) {
    items.delete(other);
    run.writes.push({ type: 'delete', place: itemAt(other) });
  }
  for (const one of other !== key && lot > 0.5 ? [key, other] : [key]) {
    const value = caller.drawItem(one);
    if (caller.usesPatch()) patchItemIn(items, one, value, run);
    else {
      items.put(one, value);
      run.writes.push({ type: 'put', place: itemAt(one), value });
    }
  }
  if (caller.usesPatch()) patchCounterIn(caller, tx.in(client.database.collection<number>('counters')), other, run);
  if (random.fraction() < 0.2) await readSome(caller, items as unknown as Items, key, run, isSerializable);
}

function put(caller: Caller, key: string, ttlMs: number | undefined): Promise<unknown> {
  if (caller.usesPatch()) return patchItem(caller, key, ttlMs);
  const value = caller.drawItem(key);
  return caller.call(caller.writing('put', [key], false), async (beginRun) => {
    const run = beginRun();
    run.writes.push({ type: 'put', place: itemAt(key), value, ttlMs });
    run.version = await caller.items.put(key, value, { ttlMs });
  });
}

function remove(caller: Caller, key: string): Promise<unknown> {
  return caller.call({ ...caller.writing('delete', [key], false), view: { type: 'key' } }, (beginRun) => {
    beginRun().writes.push({ type: 'delete', place: itemAt(key) });
    return caller.items.delete(key);
  });
}

/** The version comes from the latest acknowledged write, of whichever client, as it does where a version travels in an ETag. */
async function putOnCondition(caller: Caller, key: string): Promise<void> {
  const place = itemAt(key);
  const isWrite = ({ version, writes }: Run) =>
    version !== undefined && writes.some((write) => write.type === 'put' && write.place === place);
  const latest = caller.scene.history.calls
    .slice(-50)
    .flatMap(({ runs }) => runs)
    .findLast(isWrite)?.version;
  const ifVersion = caller.random.fraction() < 0.2 ? null : (latest ?? null);
  const value = caller.drawItem(key);
  await caller.call({ ...caller.writing('conditional put', [key], false), view: { type: 'key' } }, async (beginRun) => {
    const run = beginRun();
    run.writes.push({ type: 'put', place, value });
    const expectation = { query: keysQuery([key]), answer: ifVersion === null ? [] : [{ place, version: ifVersion }] };
    try {
      run.version = await caller.items.put(key, value, { ifVersion });
      run.reads.push({ ...expectation, afterWrites: 0, holdsAtCommit: true });
    } catch (error) {
      if (!(error instanceof Error && error.name === ConditionError.name)) throw error;
      const { entry } = error as ConditionError<Item, string>;
      if ((entry?.version ?? null) === ifVersion)
        caller.scene.history.complaints.push(`a condition on ${place} that holds has failed`);
      // The write stays behind in a run that must not have committed.
      beginRun().read(expectation.query, shownEntries([entry]));
    }
  });
}
