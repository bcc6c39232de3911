// `clear` by the leaders, compared with a plain map, and beside the faults that its requests can meet.
import { dataRange } from '@flotilla/engine';
import { flotillapb, type kvrpcpb } from '@flotilla/protocol';
import { collectionPrefix, indexRowsPrefix, prefixEnd } from '@flotilla/region';
import { createSeededRandom, TimeSlice } from '@flotilla/runtime';
import { ProtocolClient, TestCluster, type TestNode, userOf } from '@flotilla/test-harness';
import { allOf, anyOf, clusterKeyOf } from '@flotilla/transaction';
import { expect, test, vi } from 'vitest';
import { intercepting, losingFirstAnswer } from '../faulty-channels.ts';

interface Note {
  readonly team: number;
  readonly email: string;
  readonly tags: readonly string[];
  readonly text: string;
}

const keyOf = (key: string) => Buffer.concat([collectionPrefix('notes'), Buffer.from(key)]);
const noteOf = (n: number): Note => ({ team: n % 3, email: `e${n}`, tags: [], text: '' });
const puts = (count: number) =>
  Array.from({ length: count }, (_, n) => ({ type: 'put' as const, key: `k${100 + n}`, value: noteOf(n) }));

async function all<Item>(items: AsyncIterable<Item>): Promise<Item[]> {
  const list: Item[] = [];
  for await (const item of items) list.push(item);
  return list;
}

/** Counts the requests of a method. */
function counting(name: string) {
  const seen = { count: 0, through: intercepting(name, (send) => send().finally(() => seen.count++)) };
  return seen;
}

const cases = [1, 2, 3].flatMap((seed) =>
  (['none', 'three'] as const).flatMap((indexes) =>
    (['one region', 'splits'] as const).map((layout) => ({ seed, indexes, layout })),
  ),
);

test.each(cases)(
  'clear does what a map does: $indexes indexes, $layout, seed $seed',
  async ({ indexes, layout, seed }) => {
    const transactionLimits = seed === 1 ? {} : { clearedPerRequest: 3 * seed, rowBytesPerStep: 4_000 * seed };
    await using cluster = await TestCluster.start(1, { seed, transactionLimits });
    const random = createSeededRandom(seed);
    const db = cluster.createTransactionClient('client');
    const notes = db.collection<Note>('notes');
    const model = new Map<string, Note>();
    const pick = () => `k${random.integer(10, 70)}`;
    const tag = () => `t${random.integer(0, 5)}`;
    const sorted = () => [...model].sort(([a], [b]) => (a < b ? -1 : 1)).map(([key, value]) => ({ key, value }));
    const names = indexes === 'none' ? [] : ['team', 'email', 'tags'];
    if (indexes === 'three') {
      await cluster.run(notes.createIndex('team', { on: 'team' }));
      await cluster.run(notes.createIndex('email', { on: 'email', unique: true }));
      await cluster.run(notes.createIndex('tags', { on: { path: 'tags', each: true } }));
    }
    const watch = notes.watch();
    await cluster.run(watch.next());
    const hear = async (count: number) => {
      const changes = [];
      while (changes.length < count) changes.push((await watch.next()).value);
      return changes as { type: string; key: string }[];
    };
    const round = async (at: number): Promise<void> => {
      const written = [...new Set(Array.from({ length: 25 }, pick))].map((key) => {
        const text = 'x'.repeat([0, 300, 2_000][random.integer(0, 3)] as number);
        const value = { team: random.integer(0, 3), email: `${key}@${at}`, tags: [tag(), tag()], text };
        return { type: 'put' as const, key, value, ttlMs: random.fraction() < 0.2 ? 3_600_000 : undefined };
      });
      await notes.batch(written);
      for (const { key, value } of written) model.set(key, value);
      await hear(written.length);
      const [before, snapshot] = [sorted(), await db.snapshot()];
      // A client that knows of no index learns of them on the way.
      const eraser =
        random.fraction() < 0.3 ? cluster.createTransactionClient(`eraser ${at}`).collection<Note>('notes') : notes;
      const [start, end] = [pick(), pick()].sort() as [string, string];
      const team = random.integer(0, 3);
      const filter = random.fraction() < 0.4 ? { where: { team } } : {};
      const calls: [() => Promise<number>, (key: string, note: Note) => boolean][] = [
        [() => eraser.clear({ start, end, ...filter }), (key) => key >= start && key < end],
        [() => eraser.clear({ prefix: 'k', ...filter }), () => true],
        [() => eraser.by('team').clear({ gte: 1, ...filter }), (_, note) => note.team >= 1],
        [() => eraser.by('email').clear({ gte: start, ...filter }), (_, note) => note.email >= start],
        [() => eraser.by('tags').clear({ lt: 't2', ...filter }), (_, note) => note.tags.some((one) => one < 't2')],
      ];
      const [call, selects] = calls[random.integer(0, 2 + names.length)] as (typeof calls)[number];
      const gone = before.filter(({ key, value }) => selects(key, value) && (!filter.where || value.team === team));
      expect(await call()).toBe(gone.length);
      for (const { key } of gone) model.delete(key);
      expect(await all(notes.scan())).toMatchObject(sorted());
      expect(await all(snapshot.in(notes).scan())).toMatchObject(before);
      const heard = (await hear(gone.length)).map(({ key, type }) => `${type} ${key}`);
      expect(heard.sort()).toEqual(gone.map(({ key }) => `delete ${key}`));
      for (const name of names) {
        expect(await notes.checkIndex(name)).toMatchObject({ indexed: model.size, faults: [] });
        expect(await snapshot.in(notes).by(name).count()).toBe(before.length);
      }
    };
    for (let at = 0; at < 12; at += 1) {
      const bound = [keyOf('k30'), indexRowsPrefix('notes'), keyOf('k50')][at / 4];
      if (layout === 'splits' && bound !== undefined) await cluster.orders.split(clusterKeyOf(bound));
      await cluster.run(round(at));
    }
    await cluster.run(Promise.resolve(watch.return?.()));
  },
);

test('a leader deletes a page with its rows in one request, and without a transaction', async () => {
  await using cluster = await TestCluster.start(1);
  const [pages, prewrites] = [counting('KvClearEntries'), counting('KvPrewrite')];
  const notes = cluster.createTransactionClient('writer').collection<Note>('notes');
  await cluster.run(notes.createIndex('team', { on: 'team' }).then(() => notes.batch(puts(900))));
  const through: typeof pages.through = (inner) => pages.through(prewrites.through(inner));
  const eraser = cluster.createTransactionClient('eraser', { through }).collection<Note>('notes');
  await cluster.run(eraser.indexes());
  expect(await cluster.run(eraser.by('team').clear(0))).toBe(300);
  expect(await cluster.run(eraser.clear({ where: { team: 1 } }))).toBe(300);
  expect(await cluster.run(eraser.clear())).toBe(300);
  expect([pages.count, prewrites.count]).toEqual([3, 0]);
});

test('without indexes each deletion has a version of its own', async () => {
  await using cluster = await TestCluster.start(1);
  const notes = cluster.createTransactionClient('client').collection<Note>('notes');
  const watch = notes.watch({}, { after: await cluster.run(notes.batch(puts(3))) });
  await cluster.run(notes.clear());
  const changes = await cluster.run(Promise.all([watch.next(), watch.next(), watch.next()]));
  expect(new Set(changes.map(({ value }) => value?.version)).size).toBe(3);
  await cluster.run(Promise.resolve(watch.return?.()));
});

test.each(['range', 'index'])(
  'a repeated request for a %s counts exactly, and spares what was written since',
  async (by) => {
    await using cluster = await TestCluster.start(1);
    const notes = cluster.createTransactionClient('writer').collection<Note>('notes');
    await cluster.run(notes.createIndex('team', { on: 'team' }).then(() => notes.batch(puts(6))));
    const through = losingFirstAnswer('KvClearEntries', () => notes.put('k100', noteOf(1)));
    const eraser = cluster.createTransactionClient('eraser', { through }).collection<Note>('notes');
    await cluster.run(eraser.indexes());
    expect(await cluster.run(by === 'range' ? eraser.clear() : eraser.by('team').clear(0))).toBe(
      by === 'range' ? 6 : 2,
    );
    expect(await cluster.run(notes.get('k100'))).toEqual(noteOf(1));
    expect(await cluster.run(notes.checkIndex('team'))).toMatchObject({ entries: by === 'range' ? 1 : 5, faults: [] });
  },
);

test('an entry that changes before the transaction for its page stays', async () => {
  await using cluster = await TestCluster.start(1);
  await cluster.orders.split(clusterKeyOf(indexRowsPrefix('notes')));
  const notes = cluster.createTransactionClient('writer').collection<Note>('notes');
  await cluster.run(notes.createIndex('team', { on: 'team' }).then(() => notes.batch(puts(6))));
  const through = intercepting('KvClearEntries', (send) => send().finally(() => notes.put('k100', noteOf(1))));
  const eraser = cluster.createTransactionClient('eraser', { through }).collection<Note>('notes');
  await cluster.run(eraser.indexes());
  expect(await cluster.run(eraser.clear({ where: { team: 0 } }))).toBe(1);
  expect(await cluster.run(notes.checkIndex('team'))).toMatchObject({ entries: 5, faults: [] });
});

test("under a program's own codec the client checks the condition", async () => {
  await using cluster = await TestCluster.start(1);
  const values = {
    encode: ({ team }: { team: number }) => Uint8Array.of(team),
    decode: (bytes: Uint8Array) => ({ team: bytes[0] as number }),
  };
  const notes = cluster.createTransactionClient('client').collection('notes', { values });
  await cluster.run(notes.batch(puts(9)));
  expect([await cluster.run(notes.clear({ where: { team: 0 } })), await cluster.run(notes.count())]).toEqual([3, 6]);
});

test('a store checks the permissions and the fields of a page', async () => {
  await using cluster = await TestCluster.start(1);
  const db = cluster.createTransactionClient('root');
  for (const name of ['notes', 'own']) await cluster.run(db.collection(name).put('a', 1));
  await cluster.until('the leader has reported', () => cluster.scheduler.regions()[0]?.leader !== undefined);
  const user = new ProtocolClient(cluster, 'user', userOf(cluster, 'own'));
  const version = BigInt(`0x${(await cluster.run(db.collection('last').put('a', 1))).slice(0, 16)}`);
  const send = async (name: string, fields: Partial<kvrpcpb.ClearEntriesRequest> = {}) => {
    const startKey = collectionPrefix(name);
    const request = { startKey, endKey: prefixEnd(startKey), version, ...fields };
    const outcome = await cluster.run(
      user.send(clusterKeyOf(startKey), flotillapb.Transactions.kvClearEntries, request),
    );
    return outcome.type === 'answered'
      ? (outcome.response.regionError?.message ?? outcome.response.count)
      : String(outcome.cause);
  };
  const named = (key: Uint8Array) => ({ named: { keys: [key], rowsStart: key, rowsEnd: key } });
  expect(await send('notes')).toMatch(/permission|may not/i);
  expect(await send('own', named(keyOf('a')))).toBe(0);
  expect(await send('own', named(collectionPrefix('zoo')))).toMatch(/named.keys: must ascend/);
  expect(await send('own', { condition: Buffer.from('?') })).toMatch(/^condition: /);
  expect([await send('own'), await cluster.run(db.collection('notes').count())]).toEqual([1, 1]);
});

test('an empty condition deletes nothing', async () => {
  await using cluster = await TestCluster.start(1);
  const notes = cluster.createTransactionClient('client').collection<Note>('notes');
  await cluster.run(notes.createIndex('team', { on: 'team' }).then(() => notes.batch(puts(3))));
  for (const target of [notes, notes.by('team')])
    for (const where of [{}, allOf({}), anyOf({}, { team: 1 })])
      await expect(cluster.run(target.clear({ where }))).rejects.toThrow('an empty where');
  expect(await cluster.run(notes.count())).toBe(3);
});

test('an entry that two pages of rows name counts once', async () => {
  await using cluster = await TestCluster.start(1);
  const notes = cluster.createTransactionClient('client').collection<Note>('notes');
  const tags = Array.from({ length: 600 }, (_, n) => `t${n}`);
  await cluster.run(notes.createIndex('tags', { on: { path: 'tags', each: true } }));
  for (const key of ['a', 'b']) await cluster.run(notes.put(key, { ...noteOf(0), tags }));
  expect(await cluster.run(notes.by('tags').clear())).toBe(2);
});

test('a clear counts the entries of a lost answer although their rows have been split off since', async () => {
  await using cluster = await TestCluster.start(1);
  let onSplit = (): void => {};
  const split = new Promise<void>((resolve) => {
    onSplit = resolve;
  });
  const through = losingFirstAnswer('KvClearEntries', () => split);
  const notes = cluster.createTransactionClient('client', { through }).collection<Note>('notes');
  await cluster.run(notes.createIndex('team', { on: 'team' }).then(() => notes.batch(puts(6))));
  const clearing = notes.clear();
  await cluster.sleep(100);
  await cluster.orders.split(clusterKeyOf(indexRowsPrefix('notes')));
  onSplit();
  expect(await cluster.run(clearing)).toBe(6);
});

test('no expiry mark outlasts a cleared entry or its row, even that of an earlier value', async () => {
  await using cluster = await TestCluster.start(1);
  const notes = cluster.createTransactionClient('client').collection<Note>('notes');
  await cluster.run(notes.createIndex('team', { on: 'team' }));
  for (const key of ['first', 'replaced']) await cluster.run(notes.put(key, noteOf(0), { ttlMs: 3_600_000 }));
  await cluster.run(notes.put('replaced', noteOf(0)));
  const marks = () =>
    cluster.run((cluster.nodes[0] as TestNode).kvEngine.scan(dataRange('lock', Buffer.of(), Buffer.of())));
  expect(await marks()).toHaveLength(4);
  await cluster.run(notes.clear());
  expect(await marks()).toEqual([]);
});

test.each(['one region', 'two regions'])(
  'the longest keys and values that are moved fit into commands, in %s',
  async (layout) => {
    await using cluster = await TestCluster.start(1);
    if (layout === 'two regions') await cluster.orders.split(clusterKeyOf(indexRowsPrefix('notes')));
    const notes = cluster.createTransactionClient('client').collection<Note>('notes');
    const long = puts(400).map(({ key, type, value }) => ({
      type,
      key: key.padEnd(7_000),
      value: { ...value, text: 'x'.repeat(900) },
    }));
    await cluster.run(notes.batch(long).then(() => notes.createIndex('team', { on: 'team' })));
    expect([await cluster.run(notes.by('team').clear(0)), await cluster.run(notes.clear())]).toEqual([134, 266]);
    expect(await cluster.run(notes.by('team').count())).toBe(0);
  },
);

test('a clear by an index lets other work run between the entries that its condition judges', async () => {
  await using cluster = await TestCluster.start(1, { transactionLimits: { cachedSliceMs: 0 } });
  const notes = cluster.createTransactionClient('client').collection<Note>('notes');
  await cluster.run(notes.createIndex('team', { on: 'team' }));
  await cluster.run(notes.batch(puts(60)));
  using pause = vi.spyOn(TimeSlice.prototype, 'pause');
  expect(await cluster.run(notes.by('team').clear({ equals: 0, where: { email: anyOf('e3', 'e4', 'e6') } }))).toBe(2);
  expect(pause.mock.calls.length).toBeGreaterThanOrEqual(20);
});
