import { flotillapb } from '@flotilla/protocol';
import type { LatencySummary, StoreMetricsSnapshot } from '@flotilla/raftstore';

/** The figures of a store that its traffic is read from. */
export type TrafficFigures = Pick<StoreMetricsSnapshot, 'proposeToApply' | 'readLatency'>;

/** Turns a store's cumulative counters into the differences between samples. */
export class TrafficCounter {
  #last: TrafficFigures;
  #lastAtMs: number;

  /** @param atMs The time of the first reading, as Unix time in milliseconds like all times here. */
  constructor(figures: TrafficFigures, atMs: number) {
    this.#last = figures;
    this.#lastAtMs = atMs;
  }

  /** The traffic since the previous sample. */
  next(figures: TrafficFigures, atMs: number): flotillapb.TrafficSample {
    const last = this.#last;
    const intervalMs = Math.max(0, atMs - this.#lastAtMs);
    this.#last = figures;
    this.#lastAtMs = atMs;
    return flotillapb.TrafficSample.create({
      atMs,
      intervalMs,
      writes: figures.proposeToApply.count - last.proposeToApply.count,
      reads: figures.readLatency.count - last.readLatency.count,
      writeDelays: newDelays(last.proposeToApply, figures.proposeToApply),
      readDelays: newDelays(last.readLatency, figures.readLatency),
    });
  }
}

function newDelays(before: LatencySummary, after: LatencySummary): number[] {
  const delays = after.buckets.map((count, bucket) => count - (before.buckets[bucket] ?? 0));
  while (delays.at(-1) === 0) delays.pop();
  return delays;
}
