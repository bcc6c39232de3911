// A helper that reads through the outer handle, and not through `tx`, must not cost a transaction its isolation.
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type Collection, type Database, open, outside } from '../../src/index.ts';

interface Booking {
  room: number;
}

let db: Database;
let rooms = 0;
let bookings: Collection<Booking>;
beforeAll(async () => {
  db = await open();
  bookings = db.collection<Booking>('bookings');
  await bookings.createIndex('room', { on: 'room' });
  await db.collection<Booking>('unique').createIndex('room', { on: 'room', unique: true });
});
afterAll(() => db.close());

const keyOf = (room: number) => `room ${String(room).padStart(3, '0')}`;
const lengthOf = async (items: AsyncIterable<unknown>) => (await Array.fromAsync(items)).length;
const unique = () => db.collection<Booking>('unique');

/** Each tells how often a room is booked. */
const reads: Record<string, (room: number) => Promise<unknown>> = {
  get: (room) => bookings.get(keyOf(room)),
  has: (room) => bookings.has(keyOf(room)),
  getEntry: (room) => bookings.getEntry(keyOf(room)),
  getMany: async (room) => (await bookings.getMany(['other', keyOf(room)]))[1],
  'get with maxStaleMs': (room) => bookings.get(keyOf(room), { maxStaleMs: 60_000 }),
  scan: (room) => lengthOf(bookings.scan({ prefix: keyOf(room) })),
  'scan with where': (room) => lengthOf(bookings.scan({ where: { room } })),
  keys: (room) => lengthOf(bookings.keys({ prefix: keyOf(room), reverse: true, limit: 1 })),
  page: async (room) => (await bookings.page({ prefix: keyOf(room) })).entries.length,
  'sorted page': async (room) => (await bookings.page({ where: { room }, orderBy: { room: 'asc' } })).entries.length,
  count: (room) => bookings.count({ where: { room } }),
  aggregate: async (room) => (await bookings.aggregate({ prefix: keyOf(room), sum: 'room' })).sum,
  'index get': (room) => bookings.by('room').get(room),
  'unique index get': (room) => unique().by('room').get(room),
  'index scan': (room) => lengthOf(bookings.by('room').scan(room)),
  'index page': async (room) => (await bookings.by('room').page({ equals: room })).entries.length,
  'index count': (room) => bookings.by('room').count(room),
  'index aggregate': async (room) => (await bookings.by('room').aggregate({ equals: room, sum: 'room' })).sum,
  snapshot: async (room) => (await db.snapshot()).in(bookings).get(keyOf(room)),
  'queue get': (room) => db.queue('cleaning').get(keyOf(room)),
};

const book = (room: number) =>
  outside(() =>
    Promise.all([
      bookings.put(keyOf(room), { room }),
      unique().put(keyOf(room), { room }),
      db.queue('cleaning').add(room, { id: keyOf(room) }),
    ]),
  );

/** What each attempt has read, if a rival books the room after the first read. */
async function attemptsOf(read: (room: number) => Promise<unknown>): Promise<boolean[]> {
  const room = ++rooms;
  const seen: boolean[] = [];
  await db.transaction(async (tx) => {
    seen.push(Boolean(await read(room)));
    if (tx.attempt === 1) await book(room);
    tx.in(db.collection('log')).put(keyOf(room), seen.at(-1));
  });
  return seen;
}

describe.each(Object.entries(reads))('%s', (_name, read) => {
  test('is checked by the commit, unless it is outside', async () => {
    // The first lookup in an index takes another path than later ones.
    expect(await attemptsOf(read)).toEqual([false, true]);
    expect(await attemptsOf(read)).toEqual([false, true]);
    expect(await attemptsOf((room) => outside(() => read(room)))).toEqual([false]);
  });
});

test('of ten callers who find a room free, one books it', async () => {
  const hotel = db.collection<Booking>('hotel');
  const isFree = async () => (await hotel.count({ where: { room: 1 } })) === 0;
  const tryToBook = () => db.transaction(async (tx) => (await isFree()) && tx.in(hotel).add({ room: 1 }));
  expect((await Promise.all(Array.from({ length: 10 }, tryToBook))).filter(Boolean)).toHaveLength(1);
  expect(await hotel.count()).toBe(1);
});

test('a scan belongs to the place of its call, wherever it is read', async () => {
  expect(await attemptsOf((room) => lengthOf(outside(() => bookings.scan({ prefix: keyOf(room) }))))).toEqual([false]);
  expect(await attemptsOf((room) => lengthOf(outside(() => bookings.by('room').scan(room))))).toEqual([false]);
});

test('a write beyond what was read costs no attempt', async () => {
  await bookings.put('a', { room: 0 });
  expect(await attemptsOf(() => lengthOf(bookings.scan({ limit: 1 })))).toEqual([true]);
  expect(await attemptsOf(() => bookings.by('room').count(0))).toEqual([true]);
});

test('the read sees the latest commit and no write of the transaction', async () => {
  const counts = db.collection<number>('counts');
  const seen: unknown[] = [];
  await db.transaction(async (tx) => {
    tx.in(counts).put('own', 1);
    if (tx.attempt === 1) await tx.outside(() => counts.put('later', 2));
    seen.push(await counts.getMany(['own', 'later']));
  });
  expect(seen).toEqual([
    [undefined, 2],
    [undefined, 2],
  ]);
  expect(await counts.get('own')).toBe(1);
});

test.each(['serializable', 'snapshot'] as const)('a later lock does not hide a change, under %s', async (isolation) => {
  const stock = db.collection<number>(`stock ${isolation}`);
  await stock.put('tea', 10);
  const takeOne = db.transaction(
    async (tx) => {
      const left = (await stock.get('tea')) as number;
      if (tx.attempt === 1) await outside(() => stock.increment('tea', -1));
      await tx.in(stock).getForUpdate('tea');
      tx.in(stock).put('tea', left - 1);
    },
    { isolation },
  );
  await takeOne;
  expect(await stock.get('tea')).toBe(8);
});

test('a snapshot from before a lock has moved the transaction on is still checked', async () => {
  const items = db.collection<number>('moved');
  await db.transaction(async (tx) => {
    await tx.in(items).get('first');
    if (tx.attempt === 1) await outside(() => items.put('first', 1));
    const earlier = await db.snapshot();
    // Only an attempt that follows a conflict moves its snapshot.
    if (tx.attempt === 2) await outside(() => Promise.all([items.put('locked', 1), items.put('source', 1)]));
    if (tx.attempt === 1) return tx.in(items).put('copy', -1);
    await tx.in(items).getForUpdate('locked');
    tx.in(items).put('copy', (await earlier.in(items).get('source')) ?? 0);
  });
  expect(await items.get('copy')).toBe(1);
});

test.each(['commit', 'rollback'])('reads that a callback has begun go on after its %s', async (end) => {
  const lines = db.collection<number>(`lines ${end}`);
  await lines.batch(Array.from({ length: 300 }, (_, n) => ({ type: 'put', key: keyOf(n), value: n })));
  const ended = Promise.withResolvers<void>();
  let late: Promise<unknown> | undefined;
  const transaction = db.transaction(async (tx) => {
    const [scan, snapshot] = [lines.scan(), await db.snapshot()];
    await scan.next();
    const afterwards = () => Promise.all([lengthOf(scan), snapshot.in(lines).count(), lines.get(keyOf(7))]);
    late = Promise.all([lines.count(), ended.promise.then(afterwards)]);
    tx.put('done', end);
    if (end === 'rollback') throw new Error('given up');
  });
  await transaction.catch(() => {});
  ended.resolve();
  expect(await late).toEqual([300, [299, 300, 7]]);
  expect(await (await db.snapshot()).get('done')).toBe('commit');
});

test('waiting for a job is no read of the transaction', async () => {
  const jobs = db.queue<number>('awaited');
  const worker = jobs.work(() => {});
  const attempts = await db.transaction(async (tx) => {
    await jobs.ended(await outside(() => jobs.add(1)));
    await jobs.drained();
    tx.put('awaited', 'yes');
    return tx.attempt;
  });
  await worker.close();
  expect(attempts).toBe(1);
});
