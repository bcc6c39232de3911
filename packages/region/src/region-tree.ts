import type { metapb } from '@flotilla/protocol';
import { assert } from '@flotilla/runtime';
import { compareKeys } from './key-range.ts';
import { KeyTree } from './key-tree.ts';

/** A region, together with any data that the owner of the tree keeps about it. */
export interface RegionEntry {
  readonly region: metapb.Region;
}

/**
 * Regions by key range and by id. Ranges are half-open, in byte order; an empty end key is the end of the key space.
 *
 * Invariant: no two entries overlap, and each id occurs once.
 */
export class RegionTree<Entry extends RegionEntry> {
  /** Each gap after a region has a key of its own, with the value `undefined`, so that `find` never has to read an end key. */
  readonly #byStartKey = new KeyTree<Entry | undefined>();
  readonly #byId = new Map<number, Entry>();

  /** Regions held. */
  get size(): number {
    return this.#byId.size;
  }

  getById(regionId: number): Entry | undefined {
    return this.#byId.get(regionId);
  }

  /** The region whose range holds `key`. */
  find(key: Uint8Array): Entry | undefined {
    return this.#byStartKey.floor(key);
  }

  /** The bytes that a neighbour already keeps for a border of a region. */
  borderAt(key: Uint8Array): Uint8Array | undefined {
    const region = (this.find(key) ?? this.#byStartKey.lower(key))?.region;
    return [region?.startKey, region?.endKey].find((border) => border !== undefined && compareKeys(border, key) === 0);
  }

  /** The region that ends where the region of `key` begins. */
  findPrevious(key: Uint8Array): Entry | undefined {
    const current = this.find(key);
    return current === undefined ? undefined : this.#byStartKey.lower(current.region.startKey);
  }

  /** Entries whose range shares a key with [startKey, endKey), in key order. */
  overlapping(startKey: Uint8Array, endKey: Uint8Array): Entry[] {
    return this.scan(startKey, endKey, Number.POSITIVE_INFINITY);
  }

  /** Up to `limit` entries in key order, from the one that holds `startKey` to the last that begins before `endKey`. */
  scan(startKey: Uint8Array, endKey: Uint8Array, limit: number): Entry[] {
    const found: Entry[] = [];
    const first = this.find(startKey)?.region.startKey ?? startKey;
    for (const entry of this.#byStartKey.valuesFrom(first)) {
      if (found.length >= limit) break;
      if (entry === undefined) continue;
      if (!isBefore(entry.region.startKey, endKey)) break;
      found.push(entry);
    }
    return found;
  }

  /** Puts an entry in the place of whatever it overlaps and of its id's earlier entry; returns what was displaced. */
  replace(entry: Entry): Entry[] {
    const { region } = entry;
    assert(
      region.endKey.length === 0 || compareKeys(region.startKey, region.endKey) < 0,
      'a region with an empty range',
      {
        regionId: region.id,
      },
    );
    const displaced = this.overlapping(region.startKey, region.endKey);
    const earlier = this.#byId.get(region.id);
    if (earlier !== undefined && !displaced.includes(earlier)) displaced.push(earlier);
    for (const old of displaced) this.delete(old.region.id);
    const leavesGap = region.endKey.length > 0 && this.find(region.endKey) === undefined;
    this.#byStartKey.set(region.startKey, entry);
    if (leavesGap) this.#byStartKey.set(region.endKey, undefined);
    this.#byId.set(region.id, entry);
    return displaced;
  }

  /** Replaces the entry of a region whose id and range are unchanged. */
  update(entry: Entry): void {
    const earlier = this.#byId.get(entry.region.id);
    assert(
      earlier !== undefined &&
        compareKeys(earlier.region.startKey, entry.region.startKey) === 0 &&
        compareKeys(earlier.region.endKey, entry.region.endKey) === 0,
      'an update that moves a region',
      { regionId: entry.region.id },
    );
    this.#byStartKey.set(entry.region.startKey, entry);
    this.#byId.set(entry.region.id, entry);
  }

  delete(regionId: number): Entry | undefined {
    const entry = this.#byId.get(regionId);
    if (entry === undefined) return undefined;
    this.#byId.delete(regionId);
    // The range becomes a gap, joined with the gaps on either side.
    const { endKey, startKey } = entry.region;
    if (endKey.length > 0 && this.find(endKey) === undefined) this.#byStartKey.delete(endKey);
    if (this.#byStartKey.lower(startKey) === undefined) this.#byStartKey.delete(startKey);
    else this.#byStartKey.set(startKey, undefined);
    return entry;
  }

  /** Every entry in key order. */
  *entries(): IterableIterator<Entry> {
    for (const entry of this.#byStartKey.valuesFrom(new Uint8Array(0))) if (entry !== undefined) yield entry;
  }
}

/** Whether a key lies before the end of a range; an empty end is the end of the key space. */
function isBefore(key: Uint8Array, end: Uint8Array): boolean {
  return end.length === 0 || compareKeys(key, end) < 0;
}
