// What a transaction reservations, and how that is divided into requests.
import type { metapb } from '@flotilla/protocol';
import { compareKeys, isKeyInRegion, keyText } from '@flotilla/region';
import { clusterKeyOf, type ReservedKeys, transactionKeyEnd, transactionKeyStart } from '@flotilla/txn-format';

/** Keys that were read, whether or not they were there; an absent end is open. */
export interface ReadRange {
  readonly start: Uint8Array;
  readonly end: Uint8Array | undefined;
}

/** The keys on which a run's commit depends. Of its reads, those are the ones that its commit checks. */
export interface UsedKeys {
  readonly written: readonly Uint8Array[];
  readonly read?: readonly Uint8Array[] | undefined;
  readonly ranges?: readonly ReadRange[] | undefined;
}

/** A key, or a range from `key` to `end`. A range's `clusterKey` is where its part begins that no leader has been asked for yet. */
export interface ReservationItem {
  readonly use: 'written' | 'read' | 'range';
  readonly key: Uint8Array;
  readonly end?: Uint8Array | undefined;
  readonly clusterKey: Uint8Array;
}

/** The items of one request. */
export interface ReservationPart {
  readonly number: number;
  readonly regionId: number;
  readonly items: readonly ReservationItem[];
}

/** What one request carries at most. */
const maxItems = 1_024;
const maxRanges = 64;
const maxBytes = 512 * 1024;

/** All that the lost runs of a transaction have used, since the next run may be like any of them. */
export class WantedKeys {
  /** By `keyText`. */
  readonly #written = new Map<string, Uint8Array>();
  readonly #read = new Map<string, Uint8Array>();
  readonly #ranges = new Map<string, ReadRange>();

  get hasReads(): boolean {
    return this.#read.size + this.#ranges.size > 0;
  }

  get size(): number {
    return this.#written.size + this.#read.size + this.#ranges.size;
  }

  add({ ranges = [], read = [], written }: UsedKeys): void {
    for (const key of written) this.#written.set(keyText(key), key);
    for (const key of read) this.#read.set(keyText(key), key);
    for (const name of this.#read.keys()) if (this.#written.has(name)) this.#read.delete(name);
    for (const range of ranges) {
      const { end, start } = range;
      if (end === undefined || compareKeys(start, end) < 0)
        this.#ranges.set(`${start.length} ${keyText(start)}${end === undefined ? '' : keyText(end)}`, range);
    }
  }

  /** The first result that `look` has for a written key. */
  firstWritten<Found>(look: (key: Uint8Array) => Found | undefined): Found | undefined {
    for (const key of this.#written.values()) {
      const found = look(key);
      if (found !== undefined) return found;
    }
    return undefined;
  }

  names(): ReservedKeys {
    return {
      written: [...this.#written.keys()].sort(),
      read: [...this.#read.keys()],
      ranges: [...this.#ranges.values()].map(({ end, start }) => ({ start: keyText(start), end: end && keyText(end) })),
    };
  }

  /** In the order of their keys. */
  items(): readonly ReservationItem[] {
    const items: ReservationItem[] = [];
    for (const key of this.#written.values()) items.push({ use: 'written', key, clusterKey: clusterKeyOf(key) });
    for (const key of this.#read.values()) items.push({ use: 'read', key, clusterKey: clusterKeyOf(key) });
    for (const { end, start: key } of this.#ranges.values())
      items.push({ use: 'range', key, end, clusterKey: key.length === 0 ? transactionKeyStart : clusterKeyOf(key) });
    return items.sort((one, other) => compareKeys(one.clusterKey, other.clusterKey));
  }
}

/** Divides items, which are in the order of their keys and begin in `region`, into those of one request and the rest. */
export function firstPartOf(
  open: readonly ReservationItem[],
  region: metapb.Region,
  number: number,
): { readonly part: ReservationPart; readonly rest: readonly ReservationItem[] } {
  const items: ReservationItem[] = [];
  /** The ranges that go on in the next region. */
  const further: ReservationItem[] = [];
  let [bytes, ranges] = [0, 0];
  for (const item of open) {
    const isFull = items.length === maxItems || ranges === maxRanges || bytes > maxBytes;
    if (isFull || (items.length > 0 && !isKeyInRegion(item.clusterKey, region))) break;
    items.push(item);
    bytes += item.key.length + (item.end?.length ?? 0);
    if (item.use !== 'range') continue;
    ranges += 1;
    const end = item.end === undefined ? transactionKeyEnd : clusterKeyOf(item.end);
    if (region.endKey.length > 0 && compareKeys(region.endKey, end) < 0)
      further.push({ ...item, clusterKey: region.endKey });
  }
  const rest = [...further, ...open.slice(items.length)];
  if (further.length > 0) rest.sort((one, other) => compareKeys(one.clusterKey, other.clusterKey));
  return { part: { number, regionId: region.id, items }, rest };
}
