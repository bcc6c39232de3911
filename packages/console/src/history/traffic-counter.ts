import { flotillapb } from '@flotilla/protocol';
import type { LatencySummary, StoreMetricsSnapshot } from '@flotilla/raftstore';

/** The stats of a store that its traffic is read from. */
export interface TrafficStats extends Pick<StoreMetricsSnapshot, 'proposeToApply' | 'readLatency'> {
  /** What users have written and read. The histograms count raft's entries and the store's own reads, which are more. */
  readonly writes: number;
  readonly reads: number;
}

/** Turns a store's cumulative counters into the differences between samples. */
export class TrafficCounter {
  #last: TrafficStats;
  #lastAtMs: number;

  /** @param atMs The time of the first reading, as Unix time in milliseconds like all times here. */
  constructor(stats: TrafficStats, atMs: number) {
    this.#last = stats;
    this.#lastAtMs = atMs;
  }

  /** The traffic since the previous sample. */
  next(stats: TrafficStats, atMs: number): flotillapb.TrafficSample {
    const last = this.#last;
    const intervalMs = Math.max(0, atMs - this.#lastAtMs);
    this.#last = stats;
    this.#lastAtMs = atMs;
    return flotillapb.TrafficSample.create({
      atMs,
      intervalMs,
      writes: stats.writes - last.writes,
      reads: stats.reads - last.reads,
      writeDelays: newDelays(last.proposeToApply, stats.proposeToApply),
      readDelays: newDelays(last.readLatency, stats.readLatency),
    });
  }
}

function newDelays(before: LatencySummary, after: LatencySummary): number[] {
  const delays = after.buckets.map((count, bucket) => count - (before.buckets[bucket] ?? 0));
  while (delays.at(-1) === 0) delays.pop();
  return delays;
}
