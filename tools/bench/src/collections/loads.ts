import { setTimeout as sleep } from 'node:timers/promises';
import type { Collection } from 'flotilla';
import { percentile } from '../cluster/statistics.ts';

/** Calls a second of `clients` callers that each make one call after the other. The first fifth of the time is not counted. */
export async function rateOf(clients: number, seconds: number, call: () => Promise<unknown>): Promise<number> {
  const fromMs = performance.now() + seconds * 250;
  const untilMs = fromMs + seconds * 1_000;
  let count = 0;
  const work = async (): Promise<void> => {
    for (let nowMs = 0; nowMs < untilMs; ) {
      await call();
      nowMs = performance.now();
      if (nowMs >= fromMs && nowMs < untilMs) count += 1;
    }
  };
  await Promise.all(Array.from({ length: clients }, work));
  return count / seconds;
}

/**
 * The 99th percentiles of the times until a watcher has a put, in milliseconds, at about 200 puts a second. The commit lies between the
 * put's call and its answer, one message before the answer.
 */
export async function watchDelayOf(
  items: Collection<Uint8Array>,
  keyOf: () => string,
  seconds: number,
): Promise<{ fromCallMs: number; fromAnswerMs: number }> {
  const seenAtMs = new Map<string, number>();
  const watch = items.watch();
  await watch.next();
  const watching = (async () => {
    for await (const { type, version } of watch) if (type === 'put') seenAtMs.set(version, performance.now());
  })();
  const put = async () => {
    const calledMs = performance.now();
    const version = await items.put(keyOf(), Buffer.alloc(8));
    return { version, calledMs, answeredMs: performance.now() };
  };
  const begun: ReturnType<typeof put>[] = [];
  for (const untilMs = performance.now() + seconds * 1_000; performance.now() < untilMs; await sleep(5))
    begun.push(put());
  const puts = await Promise.all(begun);
  while (puts.some(({ version }) => !seenAtMs.has(version))) await Promise.race([sleep(10), watching]);
  await watch.return?.();
  const from = (moment: 'calledMs' | 'answeredMs'): number =>
    percentile(Float64Array.from(puts, (one) => (seenAtMs.get(one.version) as number) - one[moment]).sort(), 0.99);
  return { fromCallMs: from('calledMs'), fromAnswerMs: from('answeredMs') };
}

/** The changes a second that one thread could hand to each of so many watchers, if a change cost nothing but the reader's `await`. */
export async function deliveryLimitOf(watchers: number): Promise<number> {
  const changes = 1_000;
  const read = async (): Promise<void> => {
    for (let value = 0; value < changes; value += 1) await Promise.resolve({ done: false, value });
  };
  const beganMs = performance.now();
  await Promise.all(Array.from({ length: watchers }, read));
  return (1_000 * changes) / (performance.now() - beganMs);
}

/** Runs `work` while each range has a watcher that reads as fast as it can. */
export async function whileWatched<Result>(
  items: Collection<Uint8Array>,
  ranges: readonly Parameters<Collection['watch']>[0][],
  work: () => Promise<Result>,
): Promise<Result> {
  const watches = ranges.map((range) => items.watch(range));
  await Promise.all(watches.map((watch) => watch.next()));
  const reading = watches.map(async (watch) => {
    while ((await watch.next()).done !== true);
  });
  const result = await work();
  await Promise.all([...watches.map((watch) => watch.return?.()), ...reading]);
  return result;
}

interface Waits {
  readonly longestMs: number;
  readonly p99Ms: number;
}

/** Lets keys expire in one second, and measures the sweep: its length, and the waits of gets of another key before and during it. */
export async function sweepOf(
  items: Collection<Uint8Array>,
  keys: number,
  note: (text: string) => void,
): Promise<{ seconds: number; before: Waits; during: Waits }> {
  // The expiry has to lie behind the last write, so a trial shows how long the writes will take. Splits and compactions slow later ones.
  const trialKeys = Math.min(keys, 20_000);
  const trialBeganMs = Date.now();
  await fill(items, trialKeys, trialBeganMs + 86_400_000);
  const expiresAtMs = Date.now() + 3_000 + Math.ceil((3 * (Date.now() - trialBeganMs) * keys) / trialKeys);
  note(`writing ${keys} keys that expire in ${Math.round((expiresAtMs - Date.now()) / 1_000)} s`);
  await fill(items, keys, expiresAtMs);
  note('the keys are written');
  let expired = 0;
  const watching = (async () => {
    for await (const { type } of items.watch({ prefix: 'expiring/' })) {
      if (type === 'reset') throw new Error('the watcher of the sweep has fallen behind the history');
      if (type !== 'expire') continue;
      expired += 1;
      if (expired % 100_000 === 0) note(`${expired} keys have expired`);
      if (expired === keys) return;
    }
  })();
  const waitsUntil = async (isOver: () => boolean): Promise<Waits> => {
    const waitsMs: number[] = [];
    do {
      const beganMs = performance.now();
      await items.get('neighbour');
      waitsMs.push(performance.now() - beganMs);
      await Promise.race([sleep(5), watching]);
    } while (!isOver());
    const sorted = Float64Array.from(waitsMs).sort();
    return { longestMs: sorted.at(-1) as number, p99Ms: percentile(sorted, 0.99) };
  };
  await sleep(Math.max(0, expiresAtMs - 60_000 - Date.now()));
  const before = await waitsUntil(() => Date.now() >= expiresAtMs);
  const during = await waitsUntil(() => expired >= keys);
  return { seconds: (Date.now() - expiresAtMs) / 1_000, before, during };
}

async function fill(items: Collection<Uint8Array>, keys: number, expiresAtMs: number): Promise<void> {
  const perBatch = 250;
  const value = Buffer.alloc(16);
  const keyOf = (at: number): string => `expiring/${String(at).padStart(8, '0')}`;
  let next = 0;
  const work = async (): Promise<void> => {
    while (next < keys) {
      const first = next;
      next += perBatch;
      const ttlMs = expiresAtMs - Date.now();
      if (ttlMs <= 0) throw new Error('the keys could not be written before their expiry');
      const length = Math.min(perBatch, keys - first);
      await items.batch(Array.from({ length }, (_, at) => ({ type: 'put', key: keyOf(first + at), value, ttlMs })));
    }
  };
  await Promise.all([work(), work(), work(), work()]);
}
