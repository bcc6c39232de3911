import { setTimeout as sleep } from 'node:timers/promises';
import type { Collection } from 'flotilla';
import { percentile, Samples } from '../cluster/statistics.ts';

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

/** The 99th percentile of the time from the beginning of a put to its watcher, in milliseconds, at about 200 puts a second. */
export async function watchDelayOf(
  items: Collection<Uint8Array>,
  keyOf: () => string,
  seconds: number,
): Promise<number> {
  const delays = new Samples();
  const watch = items.watch();
  await watch.next();
  const watching = (async () => {
    for await (const change of watch)
      if (change.type === 'put') delays.add(performance.now() - Buffer.from(change.value).readDoubleBE());
  })();
  const puts: Promise<unknown>[] = [];
  for (const untilMs = performance.now() + seconds * 1_000; performance.now() < untilMs; await sleep(5)) {
    const value = Buffer.alloc(8);
    value.writeDoubleBE(performance.now());
    puts.push(items.put(keyOf(), value));
  }
  await Promise.all(puts);
  while (delays.count < puts.length) await Promise.race([sleep(10), watching]);
  await watch.return?.();
  return percentile(delays.sorted(), 0.99);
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

/** Lets keys expire in one second, and measures the sweep: its length, and the longest that a get of another key has waited meanwhile. */
export async function sweepOf(
  items: Collection<Uint8Array>,
  keys: number,
): Promise<{ seconds: number; pauseMs: number }> {
  const perBatch = 250;
  const value = Buffer.alloc(16);
  const keyOf = (at: number): string => `expiring/${String(at).padStart(8, '0')}`;
  const expiresAtMs = Date.now() + 3_000 + keys / 4;
  let next = 0;
  const fill = async (): Promise<void> => {
    while (next < keys) {
      const first = next;
      next += perBatch;
      const ttlMs = expiresAtMs - Date.now();
      if (ttlMs <= 0) throw new Error('the keys could not be written before their expiry');
      await items.batch(
        Array.from({ length: Math.min(perBatch, keys - first) }, (_, at) => ({
          type: 'put',
          key: keyOf(first + at),
          value,
          ttlMs,
        })),
      );
    }
  };
  await Promise.all([fill(), fill(), fill(), fill()]);
  let expired = 0;
  const watching = (async () => {
    for await (const { type } of items.watch({ prefix: 'expiring/' })) {
      if (type === 'expire') expired += 1;
      if (expired === keys) return;
    }
  })();
  await sleep(Math.max(0, expiresAtMs - Date.now()));
  let pauseMs = 0;
  while (expired < keys) {
    const beganMs = performance.now();
    await items.get('neighbour');
    pauseMs = Math.max(pauseMs, performance.now() - beganMs);
    await Promise.race([sleep(5), watching]);
  }
  return { seconds: (Date.now() - expiresAtMs) / 1_000, pauseMs };
}
