// The reads that a database in the program's process answers in the call itself.
import { createHook } from 'node:async_hooks';
import { performance } from 'node:perf_hooks';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, test, vi } from 'vitest';
import { open } from '../../src/index.ts';
import { closedAfterTest, collect, databases } from '../databases.ts';

async function openShips(opening: () => ReturnType<typeof open> = async () => closedAfterTest(await open())) {
  const db = await opening();
  const ships = db.collection<number>('ships');
  await ships.put('fram', 1);
  await db.put('plain', 'value');
  return { db, ships };
}

/** The promises that `work` makes until its result has come, and whether the event loop has turned meanwhile. */
function costOf(work: () => Promise<unknown>) {
  const { promise, resolve } = Promise.withResolvers();
  // The `then` below is none of the work's.
  const cost = { promises: -1, hasTurned: false };
  const hook = createHook({ init: (_id, type) => (cost.promises += Number(type === 'PROMISE')) });
  setImmediate(() => (cost.hasTurned = true));
  queueMicrotask(() => {
    hook.enable();
    work().then(() => {
      hook.disable();
      resolve({ ...cost });
    });
  });
  return promise;
}

test('a cached get makes three promises and no turn, and a cached scan no turn', async () => {
  const { db, ships } = await openShips();
  // A stall of the machine would end the time for which a store answers at once.
  const now = vi.spyOn(performance, 'now').mockReturnValue(performance.now());
  try {
    await db.transaction(async (tx) => {
      await collect(tx.in(ships).scan());
      await nextTurn();
      expect(await costOf(() => tx.in(ships).get('fram'))).toEqual({ promises: 3, hasTurned: false });
      expect(await costOf(() => tx.get('plain'))).toEqual({ promises: 3, hasTurned: false });
      expect(await costOf(() => collect(tx.in(ships).scan()))).toMatchObject({ hasTurned: false });
    });
  } finally {
    now.mockRestore();
  }
});

test('a loop of cached reads lets the event loop turn', async () => {
  const { db, ships } = await openShips();
  await using snapshot = await db.snapshot();
  for (const read of [() => snapshot.in(ships).get('fram'), () => collect(snapshot.in(ships).scan())]) {
    await read();
    let hasTurned = false;
    setImmediate(() => (hasTurned = true));
    for (let reads = 0; reads < 1_000 && !hasTurned; reads += 1) await read();
    expect(hasTurned).toBe(true);
  }
});

test('a transaction begins and ends without a turn, and a loop of those lets the event loop turn', async () => {
  const { db } = await openShips();
  const nothing = () => db.transaction(async () => {});
  const costs = [];
  // The scheduler may have to reserve further timestamps on disk just then.
  for (let count = 0; count < 20; count += 1) costs.push(await nextTurn().then(() => costOf(nothing)));
  expect(costs).toContainEqual(expect.objectContaining({ hasTurned: false }));
  let hasTurned = false;
  setImmediate(() => (hasTurned = true));
  for (let count = 0; count < 100; count += 1) await nothing();
  expect(hasTurned).toBe(true);
});

test.for(databases)('a write behind a cached read that nobody awaits fails the commit, %s', async ([, opening]) => {
  const { db, ships } = await openShips(opening);
  for (let attempt = 0; attempt < 5; attempt += 1) {
    const forgetting = db.transaction(async (tx) => {
      await tx.in(ships).get('fram');
      const helper = async () => {
        tx.in(ships).put('gjoa', 1);
        void tx
          .in(ships)
          .get('fram')
          .then(() => tx.in(ships).put('fram', 2));
      };
      return helper();
    });
    await expect(forgetting).rejects.toThrow('was an await forgotten?');
  }
  expect(await ships.getMany(['fram', 'gjoa'])).toEqual([1, undefined]);
});

test('a cached key is refused to a snapshot that has ended, and to one whose caller has given up', async () => {
  const { db, ships } = await openShips();
  const stop = new AbortController();
  const [ended, cancelled] = [await db.snapshot(), await db.snapshot({ signal: stop.signal })];
  expect(await Promise.all([ended, cancelled].map((one) => one.in(ships).get('fram')))).toEqual([1, 1]);
  await ended[Symbol.asyncDispose]();
  stop.abort();
  await expect(ended.in(ships).get('fram')).rejects.toMatchObject({ code: 'transactionEnded' });
  await expect(cancelled.in(ships).get('fram')).rejects.toMatchObject({ code: 'cancelled' });
});
