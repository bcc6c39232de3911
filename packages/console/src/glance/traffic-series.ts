import type { flotillapb } from '@flotilla/protocol';
import { latencyBoundsMs } from '@flotilla/raftstore';
import type { Traffic } from '../api/glance.ts';

interface Slot {
  /** Requests a second, summed over the stores. */
  writes: number;
  reads: number;
  readonly writeDelays: number[];
  readonly readDelays: number[];
}

/** A time of which a store's samples are missing: after `fromMs`, up to `toMs`. */
export interface UnknownTime {
  readonly fromMs: number;
  readonly toMs: number;
}

/** The stats of one time slot, in the order of `Traffic`'s columns. */
type Stats = readonly (number | null)[];

/** Puts the samples of all stores together: one point for every interval since the first that a store has told of. */
export class TrafficSeries {
  readonly #intervalMs: number;
  readonly #keptMs: number;
  readonly #slots = new Map<number, Slot>();
  /** The cached stats of slots that have not changed. */
  readonly #stats = new Map<number, Stats>();
  /** The slots to which a store that had requests has no sample to add. */
  readonly #gaps = new Set<number>();

  constructor({ intervalMs, keptMs }: { readonly intervalMs: number; readonly keptMs: number }) {
    this.#intervalMs = intervalMs;
    this.#keptMs = keptMs;
  }

  /** Adds the samples of a store that follow its sample `before`; each sample must be added only once. */
  add(samples: readonly flotillapb.TrafficSample[], before?: flotillapb.TrafficSample): void {
    for (const [at, sample] of samples.entries()) {
      const previous = samples[at - 1] ?? before;
      const fromMs = sample.atMs - sample.intervalMs;
      // A store that has stopped has taken the count of its last seconds along.
      if (previous !== undefined && previous.atMs < fromMs && hasRequests(previous)) {
        this.#gaps.add(this.#pointOf(previous.atMs) + 1);
      }
      this.#addSample(sample, fromMs);
    }
  }

  /** The slots that a late sample has skipped are gaps. So is its own after a stall, since it does not tell when its requests were served. */
  #addSample(sample: flotillapb.TrafficSample, fromMs: number): void {
    const own = this.#pointOf(sample.atMs);
    if (hasRequests(sample)) {
      const first = this.#pointOf(Math.max(fromMs, sample.atMs - this.#keptMs)) + 1;
      for (let point = first; point < own; point++) this.#gaps.add(point);
      if (sample.intervalMs > 1.5 * this.#intervalMs) this.#gaps.add(own);
    }
    const slot = this.#slots.getOrInsertComputed(own, () => ({ writes: 0, reads: 0, writeDelays: [], readDelays: [] }));
    this.#stats.delete(own);
    slot.writes += perSecond(sample.writes, sample);
    slot.reads += perSecond(sample.reads, sample);
    addDelays(slot.writeDelays, sample.writeDelays);
    addDelays(slot.readDelays, sample.readDelays);
  }

  /** The traffic until `toMs`, without the unfinished interval that contains `toMs`. A sum that lacks a store's share is a gap. */
  until(toMs: number, unknown: readonly UnknownTime[] = []): Traffic {
    const end = Math.floor(toMs / this.#intervalMs);
    const oldest = Math.floor((toMs - this.#keptMs) / this.#intervalMs) + 1;
    for (const point of this.#slots.keys()) {
      if (point >= oldest) continue;
      this.#slots.delete(point);
      this.#stats.delete(point);
    }
    for (const point of this.#gaps) if (point < oldest) this.#gaps.delete(point);
    const first = Math.min(end, ...this.#slots.keys());
    const points = Array.from({ length: end - first }, (_, index) => first + index);
    const isUnknown = (point: number): boolean => {
      return (
        this.#gaps.has(point) ||
        unknown.some((time) => point > this.#pointOf(time.fromMs) && point <= this.#pointOf(time.toMs))
      );
    };
    const rows = points.map((point) => (isUnknown(point) ? undefined : this.#statsOf(point)));
    const column = (place: number): (number | null)[] => rows.map((row) => row?.[place] ?? null);
    return {
      intervalSeconds: this.#intervalMs / 1_000,
      atMs: points.map((point) => (point + 1) * this.#intervalMs),
      writesPerSecond: column(0),
      readsPerSecond: column(1),
      writeP50Ms: column(2),
      writeP99Ms: column(3),
      readP50Ms: column(4),
      readP99Ms: column(5),
    };
  }

  #pointOf(atMs: number): number {
    return Math.floor(atMs / this.#intervalMs);
  }

  #statsOf(point: number): Stats | undefined {
    const slot = this.#slots.get(point);
    const known = this.#stats.get(point);
    if (slot === undefined || known !== undefined) return known;
    const { writes, reads, writeDelays, readDelays } = slot;
    const delays = [writeDelays, readDelays].flatMap((each) => [percentileMs(each, 0.5), percentileMs(each, 0.99)]);
    const stats = [rounded(writes), rounded(reads), ...delays];
    this.#stats.set(point, stats);
    return stats;
  }
}

function hasRequests({ reads, writes }: flotillapb.TrafficSample): boolean {
  return reads + writes > 0;
}

/** Converts a count of a sample into a rate per second. */
export function perSecond(count: number, { intervalMs }: Pick<flotillapb.TrafficSample, 'intervalMs'>): number {
  return intervalMs === 0 ? 0 : (count * 1_000) / intervalMs;
}

function addDelays(sums: number[], delays: readonly number[]): void {
  for (const [bucket, count] of delays.entries()) sums[bucket] = (sums[bucket] ?? 0) + count;
}

/** A percentile of a latency histogram, interpolated linearly within its bucket; `null` when the histogram is empty. */
export function percentileMs(buckets: readonly number[], fraction: number): number | null {
  const rank = fraction * buckets.reduce((sum, count) => sum + count, 0);
  let before = 0;
  for (const [bucket, count] of buckets.entries()) {
    if (count > 0 && before + count >= rank) {
      const low = latencyBoundsMs[bucket - 1] ?? 0;
      const high = latencyBoundsMs[bucket] ?? low;
      return rounded(low + (high - low) * ((rank - before) / count));
    }
    before += count;
  }
  return null;
}

/** Rounds to three significant digits. */
function rounded(value: number): number {
  return Number(value.toPrecision(3));
}
