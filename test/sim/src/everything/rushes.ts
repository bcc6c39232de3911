// In a rush, calls of several clients begin together and want the same keys. Each call wants the same keys in every run.
import { assert, type Random, type Timers } from '@flotilla/runtime';
import type { JoinCalls, TransactionOptions } from '@flotilla/transaction';
import { oneOf, someOf } from '../draws.ts';
import { ViolationError } from '../violation-error.ts';
import { all, type Database } from './caller.ts';

/** The collection of all rushes. */
export const rushCollection = 'rush';
/** The keys that rushes share. The collection may be split at each of them. */
export const rushKeys = ['a', 'b', 'c', 'd', 'e', 'f'];

type Isolation = NonNullable<TransactionOptions['isolation']>;

/** What a rush is played with. Every call of `transact` and `write` is judged. */
export interface RushScene {
  readonly random: Random;
  readonly timers: Pick<Timers, 'sleep'>;
  /** The number of calls that begin together. */
  readonly callers: number;
  nowMs(): number;
  /** How many regions have split for their size since the rush began. Each split may cost a transaction its claim, and so a run. */
  splits(): number;
  /** A further client, whose thread a closure can keep busy. */
  readonly busy: { readonly database: Database; compute(forMs: number): Promise<void> };
  /** The client of a caller. */
  databaseOf(caller: number): Database;
  /** Runs a transaction whose runs are counted. */
  transact<Result>(caller: number, isolation: Isolation, body: (tx: JoinCalls) => Promise<Result>): Promise<Result>;
  /** Makes a call that has no closure. */
  write(call: (options: { readonly timeoutMs: number }) => Promise<unknown>): Promise<void>;
}

const isolations = ['snapshot', 'serializable'] as const;
/** Several increments commit in this time. */
const slowMs = 80;
/** A slow transaction that has not committed after so many runs is starving. */
const mostSlowRuns = 3;

/** The rushes by name. Each resolves when all its calls have committed. @throws {ViolationError} for a wrong result. */
export const rushes = {
  'a hot key': (scene) => replaceValues(scene, scene.callers, () => ['c']),
  'keys in any order': (scene) =>
    replaceValues(scene, scene.callers, () => someOf(scene.random, rushKeys, scene.random.integer(2, 5))),
  'more than 64 keys': (scene) => {
    const keys = rushKeys.flatMap((key) => Array.from({ length: 11 }, (_, at) => `${key}${at}`));
    return replaceValues(scene, Math.min(scene.callers, 6), () => someOf(scene.random, keys, keys.length));
  },
  'all kinds of call': mixCalls,
  'check a range and insert': (scene) => bookSeats(scene, false),
  'check an index and insert': (scene) => bookSeats(scene, true),
  'a slow transaction': outlastIncrements,
} satisfies Record<string, (scene: RushScene) => Promise<void>>;

/** What a committed call has done: it has written its id to the keys, and has read what these had before unless it wrote blindly. */
interface Replacement {
  readonly id: string;
  readonly keys: readonly string[];
  readonly before?: readonly (string | undefined)[];
}

function together<Result>(callers: number, call: (caller: number) => Promise<Result>): Promise<Result[]> {
  return Promise.all(Array.from({ length: callers }, (_, caller) => call(caller)));
}

function entriesOf<Value>(scene: RushScene, caller: number) {
  return scene.databaseOf(caller).collection<Value>(rushCollection);
}

/** A transaction that reads `keys` and `alsoRead`, and writes an id of its run to `keys`. */
function replace(
  scene: RushScene,
  caller: number,
  how: Isolation | 'locking',
  keys: readonly string[],
  alsoRead: readonly string[] = [],
): Promise<Replacement> {
  let runs = 0;
  return scene.transact(caller, how === 'locking' ? 'snapshot' : how, async (tx) => {
    runs += 1;
    const id = `run ${runs} of caller ${caller}`;
    const entries = tx.in(entriesOf<string>(scene, caller));
    if (how === 'locking') for (const key of keys) await entries.getForUpdate(key);
    const before = await entries.getMany([...keys, ...alsoRead]);
    for (const key of keys) entries.put(key, id);
    return { id, keys, before };
  });
}

async function replaceValues(scene: RushScene, callers: number, drawKeys: () => string[]): Promise<void> {
  const used = oneOf<readonly Isolation[]>(scene.random, [['snapshot'], ['serializable'], isolations]);
  const call = (caller: number) => replace(scene, caller, oneOf(scene.random, used), drawKeys());
  await checkReplacements(scene, await together(callers, call));
}

async function mixCalls(scene: RushScene): Promise<void> {
  const { random } = scene;
  const shared = someOf(random, rushKeys, random.integer(2, 5));
  const call = async (caller: number): Promise<Replacement> => {
    const keys = someOf(random, shared, 2);
    const how = oneOf(random, ['serializable', 'serializable', 'snapshot', 'locking', 'batch'] as const);
    await scene.timers.sleep(random.fraction() * 20);
    if (how === 'serializable') return replace(scene, caller, how, keys.slice(0, 1), keys.slice(1));
    if (how !== 'batch')
      return replace(scene, caller, how, how === 'locking' ? keys.slice(random.integer(0, 2)) : keys);
    const id = `the batch of caller ${caller}`;
    const puts = keys.map((key) => ({ type: 'put' as const, key, value: id }));
    await scene.write((options) => entriesOf<string>(scene, caller).batch(puts, options));
    return { id, keys };
  };
  await checkReplacements(scene, await together(scene.callers, call));
}

/** Each value that a call has replaced, and the one that is left, was committed, and no two of them are the same. */
async function checkReplacements(scene: RushScene, replacements: readonly Replacement[]): Promise<void> {
  const left = new Map((await all(entriesOf<string>(scene, 0).scan())).map(({ key, value }) => [key, value]));
  for (const key of new Set(replacements.flatMap(({ keys }) => keys))) {
    const writers = replacements.filter(({ keys }) => keys.includes(key));
    const unseen = new Set([undefined, ...writers.map(({ id }) => id)]);
    const replaced = writers.flatMap(({ before, keys }) => (before === undefined ? [] : [before[keys.indexOf(key)]]));
    for (const value of [...replaced, left.get(key) ?? 'nothing']) {
      if (!unseen.delete(value))
        throw new ViolationError(`key ${key} has had "${value}" twice, or from a run that has not committed`);
    }
  }
}

/** Each caller counts the bookings of a room, and adds its own if a seat is left. */
async function bookSeats(scene: RushScene, isByIndex: boolean): Promise<void> {
  const { callers, random } = scene;
  const seats = oneOf(random, [1, 1, 3, callers]);
  const bookingsOf = (caller: number) => entriesOf<{ room: number }>(scene, caller);
  if (isByIndex) await bookingsOf(0).createIndex('room', { on: 'room' });
  const book = (caller: number): Promise<boolean> => {
    const key = `${oneOf(random, rushKeys)}${caller}`;
    return scene.transact(caller, 'serializable', async (tx) => {
      const bookings = tx.in(bookingsOf(caller));
      const taken = await all(isByIndex ? bookings.by('room').scan({ equals: 1 }) : bookings.scan());
      if (taken.length < seats) bookings.put(key, { room: 1 });
      return taken.length < seats;
    });
  };
  const booked = (await together(callers, book)).filter(Boolean).length;
  const stored = await bookingsOf(0).count();
  if (booked !== Math.min(seats, callers) || stored !== booked)
    throw new ViolationError(`${booked} callers have got one of ${seats} seats, and ${stored} bookings are stored`);
}

/**
 * Increments of a counter go on until a slow transaction has committed. That transaction adds to the counter, or, if it is serializable,
 * may instead copy the counter to another key.
 */
async function outlastIncrements(scene: RushScene): Promise<void> {
  const { random, timers } = scene;
  const isolation = oneOf(random, isolations);
  const target = isolation === 'serializable' ? oneOf(random, ['a', 'f']) : 'a';
  const added = 1_000;
  let [increments, slowRuns, isOver] = [0, 0, false];
  const slow = async (): Promise<void> => {
    await scene.transact(0, isolation, async (tx) => {
      slowRuns += 1;
      if (slowRuns > mostSlowRuns) throw new ViolationError(`a slow transaction has lost ${mostSlowRuns} runs`);
      const counters = tx.in(entriesOf<number>(scene, 0));
      const count = (await counters.get('a')) ?? 0;
      await timers.sleep(slowMs);
      counters.put(target, count + added);
    });
  };
  const stream = async (caller: number): Promise<void> => {
    const counters = entriesOf<number>(scene, caller);
    const addOne = async (tx: JoinCalls) => tx.in(counters).put('a', ((await tx.in(counters).get('a')) ?? 0) + 1);
    const isByHand = random.fraction() < 0.5;
    for (; !isOver; await timers.sleep(random.fraction() * 20)) {
      if (isByHand) await scene.transact(caller, 'snapshot', addOne);
      else await scene.write((options) => counters.increment('a', 1, options));
      increments += 1;
    }
  };
  const ended = slow().finally(() => {
    isOver = true;
  });
  await Promise.all([ended, together(2, stream)]);
  const [count, expected] = [await entriesOf<number>(scene, 0).get('a'), increments + (target === 'a' ? added : 0)];
  assert(increments > 0, 'increments have run beside the slow transaction');
  if (count !== expected) throw new ViolationError(`the counter is at ${count}, and not at ${expected}`);
}
