import { compareKeys, type KeyRange } from '@flotilla/region';
import { firstWhere } from '@flotilla/runtime';
import type { HeatColumn, HeatRowHeading } from '../api/regions.ts';
import { labelOfRange } from '../cluster/key-label.ts';
import type { HeatMinutes, StoreMinute } from './heat-memory.ts';

/** A region with its keys. */
export interface KeyedRegion extends KeyRange {
  readonly id: number;
}

/** The regions that have keys of a range: from the first to before the last. */
interface Place {
  readonly from: number;
  readonly to: number;
}

/** Busy regions that get a row of their own, and rows that all others share. */
const busyRows = 60;
const sharedRows = 60;

/**
 * Which regions share a row of the heat map, by how busy they were. What a region did before it was split is spread evenly over the
 * regions that have its keys today.
 */
export class HeatLayout {
  readonly headings: readonly HeatRowHeading[];
  readonly #regions: readonly KeyedRegion[];
  /** The row of each region. */
  readonly #rowOf: Int32Array;
  /** Caches the lookup of each range, since many minutes share the same ranges. */
  readonly #places = new Map<KeyRange, Place>();

  /** @param regions In key order. */
  constructor(regions: readonly KeyedRegion[], minutes: HeatMinutes) {
    this.#regions = regions;
    this.#rowOf = new Int32Array(regions.length);
    const groups = groupsOf(this.#totalsOf(minutes));
    for (const [row, { from, to }] of groups.entries()) this.#rowOf.fill(row, from, to);
    this.headings = groups.map(({ from, to }) => {
      const [first, last] = [regions[from] as KeyedRegion, regions[to - 1] as KeyedRegion];
      const keys = labelOfRange({ startKey: first.startKey, endKey: last.endKey });
      return { keys, regionId: first.id, regionCount: to - from };
    });
  }

  /** How busy each row was in a minute of which `seconds` have passed. */
  column(atMs: number, seconds: number, stores: Iterable<StoreMinute>): HeatColumn {
    const writes = new Float64Array(this.headings.length);
    const reads = new Float64Array(this.headings.length);
    this.#spread(stores, (region, keysWritten, keysRead) => {
      const row = this.#rowOf[region] ?? 0;
      writes[row] = (writes[row] ?? 0) + keysWritten;
      reads[row] = (reads[row] ?? 0) + keysRead;
    });
    const rate = (count: number): number => twoDigits(count / seconds);
    return { atMs, writes: Array.from(writes, rate), reads: Array.from(reads, rate) };
  }

  #totalsOf(minutes: HeatMinutes): Float64Array {
    const totals = new Float64Array(this.#regions.length);
    for (const stores of minutes.values()) {
      this.#spread(stores.values(), (region, keysWritten, keysRead) => {
        totals[region] = (totals[region] ?? 0) + keysWritten + keysRead;
      });
    }
    return totals;
  }

  #spread(stores: Iterable<StoreMinute>, add: (region: number, keysWritten: number, keysRead: number) => void): void {
    for (const { ranges, keysWritten, keysRead } of stores) {
      for (let index = 0; index < ranges.length; index += 1) {
        const { from, to } = this.#placeOf(ranges[index] as KeyRange);
        const count = to - from;
        for (let region = from; region < to; region += 1) {
          add(region, (keysWritten[index] ?? 0) / count, (keysRead[index] ?? 0) / count);
        }
      }
    }
  }

  #placeOf(range: KeyRange): Place {
    const known = this.#places.get(range);
    if (known !== undefined) return known;
    const { startKey, endKey } = range;
    const regions = this.#regions;
    const from = Math.max(0, search(regions, (region) => compareKeys(region.startKey, startKey) > 0) - 1);
    const behind = (region: KeyedRegion): boolean => compareKeys(region.startKey, endKey) >= 0;
    const to = endKey.length === 0 ? regions.length : search(regions, behind);
    const place = { from, to: Math.min(regions.length, Math.max(from + 1, to)) };
    this.#places.set(range, place);
    return place;
  }
}

/** The index of the first region for which `isBehind` holds, by binary search. */
function search(regions: readonly KeyedRegion[], isBehind: (region: KeyedRegion) => boolean): number {
  return firstWhere(0, regions.length, (index) => isBehind(regions[index] as KeyedRegion));
}

/** Groups regions into rows: each of the busiest gets its own row, and the regions between them share rows. */
function groupsOf(totals: Float64Array): Place[] {
  if (totals.length <= busyRows + sharedRows) return Array.from(totals, (_, from) => ({ from, to: from + 1 }));
  const busy = Array.from(totals.keys()).filter((place) => (totals[place] ?? 0) > 0);
  const alone = new Set(busy.sort((a, b) => (totals[b] ?? 0) - (totals[a] ?? 0)).slice(0, busyRows));
  const mostTogether = Math.ceil(totals.length / sharedRows);
  const groups: Place[] = [];
  for (let from = 0; from < totals.length;) {
    let to = from + 1;
    if (!alone.has(from)) while (to < totals.length && !alone.has(to) && to - from < mostTogether) to += 1;
    groups.push({ from, to });
    from = to;
  }
  return groups;
}

/** Rounds to two significant digits: colours cannot show more. */
function twoDigits(value: number): number {
  if (value === 0) return 0;
  const unit = 10 ** (Math.floor(Math.log10(value)) - 1);
  // Powers below one are not exact: their inverse is.
  return unit >= 1 ? Math.round(value / unit) * unit : Math.round(value * Math.round(1 / unit)) / Math.round(1 / unit);
}
