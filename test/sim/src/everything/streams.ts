// A rush is finite, so starvation would end by itself there. Here streams of writers go on until one slow or wide transaction has ended. Both
// sides are judged: the transaction commits in a few runs, no other call fails, and a write to other keys does not wait.
import { assert } from '@flotilla/runtime';
import type { JoinCalls, TransactionCollection } from '@flotilla/transaction';
import { oneOf, someOf } from '../draws.ts';
import { ViolationError } from '../violation-error.ts';
import { type RushScene, rushCollection, rushKeys } from './rushes.ts';

type Counters = TransactionCollection<number>;

/** One call of a stream. Resolves with what the call has added to the sum of the counters. */
type Write = (scene: RushScene, caller: number, keys: readonly string[]) => Promise<number>;

/** A transaction that has not committed after so many runs is starving. */
const mostRuns = 3;
/** A write to other keys takes a few round trips. */
const longestAsideMs = 300;

const countersOf = (scene: RushScene, caller: number) => scene.databaseOf(caller).collection<number>(rushCollection);

const writes = {
  async increment(scene, caller, keys) {
    await scene.write((options) => countersOf(scene, caller).increment(oneOf(scene.random, keys), 1, options));
    return 1;
  },
  async transaction(scene, caller, keys) {
    const key = oneOf(scene.random, keys);
    await scene.transact(caller, 'snapshot', (tx) => tx.in(countersOf(scene, caller)).increment(key));
    return 1;
  },
  /** Holds its locks for most of the time, so that a claim begins beside them. */
  async locks(scene, caller, keys) {
    const locked = someOf(scene.random, keys, 2);
    await scene.transact(caller, 'snapshot', async (tx) => {
      const counters = tx.in(countersOf(scene, caller));
      const counts = await counters.getManyForUpdate(locked);
      await scene.timers.sleep(60);
      for (const [at, key] of locked.entries()) counters.put(key, (counts[at] ?? 0) + 1);
    });
    return locked.length;
  },
  async clear(scene, caller) {
    const counters = countersOf(scene, caller);
    await scene.write((options) => counters.put('c gone', 0, options));
    await scene.write((options) => counters.clear({ prefix: 'c gone' }, options));
    return 0;
  },
} satisfies Record<string, Write>;

/** The plays with streams, by name. @throws {ViolationError} */
export const streams = {
  'a report beside writers': (scene) =>
    report(scene, Object.values(writes), oneOf(scene.random, [100, 100, 400, 2_000])),
  'a report beside locks': (scene) => report(scene, [writes.locks, writes.locks, writes.locks], 100),
  'a report beside expiry': reportBesideExpiry,
  'a report that outlasts the writers': overruleReport,
  'a closure that computes': compute,
  'many locks': lockMany,
  'a forgotten await': forgetAwait,
} satisfies Record<string, (scene: RushScene) => Promise<void>>;

/** Runs `work` beside a stream for each of `kinds`, and one to another collection. `work` resolves as a `Write` does. */
async function beside(scene: RushScene, kinds: readonly Write[], keys: readonly string[], work: () => Promise<number>) {
  const { random, timers } = scene;
  let [expected, isOver] = [0, false];
  const stream = async (write: Write, at: number): Promise<void> => {
    for (; !isOver; await timers.sleep(random.fraction() * 40)) {
      const added = await write(scene, at + 1, keys);
      expected += added;
    }
  };
  const writeAside: Write = async (_scene, caller) => {
    const startMs = scene.nowMs();
    await scene.write((options) => scene.databaseOf(caller).collection('rush-aside').put('a', 1, options));
    const tookMs = Math.round(scene.nowMs() - startMs);
    if (tookMs > longestAsideMs) throw new ViolationError(`a write to other keys has taken ${tookMs} ms`);
    return timers.sleep(100).then(() => 0);
  };
  const working = work().finally(() => {
    isOver = true;
  });
  const [added] = await Promise.all([working, ...[writeAside, ...kinds].map(stream)]);
  const sum = (await countersOf(scene, 0).getMany(keys)).reduce<number>((all, count) => all + (count ?? 0), 0);
  if (sum !== expected + added)
    throw new ViolationError(`the counters add up to ${sum}, and not to ${expected + added}`);
}

/** Runs the transaction that the streams compete with. */
function contend(
  scene: RushScene,
  isolation: 'snapshot' | 'serializable',
  body: (counters: Counters, tx: JoinCalls) => Promise<number>,
  most = mostRuns,
): Promise<number> {
  let runs = 0;
  return scene.transact(0, isolation, (tx) => {
    runs += 1;
    if (runs > most + scene.splits())
      throw new ViolationError(`a transaction beside streams has lost ${runs - 1} runs`);
    return body(tx.in(countersOf(scene, 0)), tx);
  });
}

/** Counts the whole collection, does `work`, and stores the count elsewhere. */
function count(scene: RushScene, work: () => Promise<unknown>, most?: number): Promise<number> {
  const body = async (counters: Counters, tx: JoinCalls) => {
    const entries = await counters.count();
    await tx.outside(work);
    tx.in(scene.databaseOf(0).collection('rush-aside')).put('count', entries);
    return 0;
  };
  return contend(scene, 'serializable', body, most);
}

function report(scene: RushScene, kinds: readonly Write[], workMs: number): Promise<void> {
  return beside(scene, kinds, rushKeys, () => count(scene, () => scene.timers.sleep(workMs)));
}

/** Reads commit expiries too, so one of the streams counts. */
async function reportBesideExpiry(scene: RushScene): Promise<void> {
  const holds = Array.from({ length: 60 }, (_, at) => {
    return { type: 'put' as const, key: `${oneOf(scene.random, rushKeys)} hold ${at}`, value: 0, ttlMs: 40 * (at + 1) };
  });
  await scene.write((options) => countersOf(scene, 0).batch(holds, options));
  const read: Write = (_scene, caller) =>
    scene.write((options) => countersOf(scene, caller).count({}, options)).then(() => 0);
  await report(scene, [writes.increment, read], 100);
}

/** In the report's second run, a crowd of writers comes that has less time than the run takes. */
async function overruleReport(scene: RushScene): Promise<void> {
  const counters = countersOf(scene, 1);
  const limits = { timeoutMs: 1_200 };
  const ways: ((key: string) => Promise<unknown>)[] = [
    (key) => counters.put(key, 0, limits),
    (key) => scene.databaseOf(1).transaction(async (tx) => tx.in(counters).put(key, 0), limits),
  ];
  for (const write of ways) {
    const crowd = () => Promise.all(Array.from({ length: 10 }, (_, at) => scene.write(() => write(`b new ${at}`))));
    await beside(scene, [], rushKeys, async () => {
      const ending = count(scene, () => Promise.all([crowd(), scene.timers.sleep(1_400)]), 2);
      const failure = await ending.catch((error: Error) => error);
      assert(failure instanceof Error, 'no serializable transaction commits over a write into its range');
      if (!failure.message.includes('db.snapshot()')) throw failure;
      return 0;
    });
  }
}

/** The closure's client runs no timer for longer than a claim's lease. */
function compute(scene: RushScene): Promise<void> {
  const { database } = scene.busy;
  return beside(scene, [writes.increment], ['a'], () =>
    database.transaction(
      async (tx) => {
        if (tx.attempt > mostRuns) throw new ViolationError(`a closure that computes has lost ${mostRuns} runs`);
        await tx.in(database.collection<number>(rushCollection)).increment('a');
        await scene.busy.compute(1_300);
        return 1;
      },
      { timeoutMs: 10_000 },
    ),
  );
}

function lockMany(scene: RushScene): Promise<void> {
  const keys = rushKeys.flatMap((key) => [1, 2, 3, 4].map((at) => `${key}${at}`));
  const ways: ((counters: Counters) => Promise<(number | undefined)[]>)[] = [
    (counters) => counters.getManyForUpdate(keys),
    (counters) => Promise.all(keys.map((key) => counters.getForUpdate(key))),
    async (counters) => {
      await counters.get('a setting');
      const counts = [];
      for (const key of keys) counts.push(await counters.getForUpdate(key));
      return counts;
    },
  ];
  const charge = async (counters: Counters, lock: (typeof ways)[number]): Promise<number> => {
    const counts = await lock(counters);
    if (String(await counters.getMany(keys)) !== String(counts))
      throw new ViolationError('the snapshot differs from the values that were locked');
    for (const [at, key] of keys.entries()) counters.put(key, (counts[at] ?? 0) + 1);
    return keys.length;
  };
  // Each key has a writer of its own, since a writer that waits for one key leaves the others alone.
  const kinds = keys.map(
    (key): Write =>
      (_scene, caller) =>
        writes.increment(scene, caller, [key]),
  );
  return beside(scene, kinds, keys, async () => {
    let added = 0;
    for (const lock of ways) added += await contend(scene, 'snapshot', (counters) => charge(counters, lock), 2);
    return added;
  });
}

/** The transaction adds to two counters, or to none. */
function forgetAwait(scene: RushScene): Promise<void> {
  const body = async (counters: Counters): Promise<number> => {
    counters.put('a', 1);
    counters
      .get('f')
      .then(() => counters.put('f', 1))
      .catch(() => {});
    return 2;
  };
  return beside(scene, [], rushKeys, () =>
    contend(scene, 'snapshot', body).catch((error: Error) =>
      /await forgotten/.test(error.message) ? 0 : Promise.reject(error),
    ),
  );
}
