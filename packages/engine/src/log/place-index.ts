import { type ByteMap, createByteMap } from '../byte-map.ts';
import { compareBytes, hasEnd } from '../byte-order.ts';
import type { KeyRange } from '../engine.ts';
import { type LogTarget, valueChecksum } from './log-format.ts';
import type { Place, Segment } from './segment.ts';

/** Where the value of every key of a log lies, and how much of each segment that is. */
export class PlaceIndex {
  readonly #tree: ByteMap<Place> = createByteMap();
  #liveBytes = 0;

  /** Bytes of all keys and values. */
  get liveBytes(): number {
    return this.#liveBytes;
  }

  get tree(): ByteMap<Place> {
    return this.#tree;
  }

  /** Takes the operations of records in `bytes`, which lie in `segment` from `start` on. */
  follow(segment: Segment, bytes: Buffer, start = 0): LogTarget {
    return {
      put: (key, position, length) => {
        this.#forget(key);
        const checksum = valueChecksum(bytes.subarray(position, position + length));
        this.#tree.set(key, { segment, position: start + position, length, checksum });
        this.#count(segment, key.length + length);
      },
      delete: (key) => {
        if (this.#forget(key)) this.#tree.delete(key);
      },
      deleteRange: (range) => this.#deleteRange(range),
    };
  }

  hasKeysIn({ start, end }: KeyRange): boolean {
    const [first] = this.#tree.getPairOrNextHigher(start) ?? [];
    return first !== undefined && (!hasEnd(end) || compareBytes(first, end) < 0);
  }

  /** The keys whose values lie in a segment. */
  keysIn(segment: Segment): Uint8Array[] {
    const keys: Uint8Array[] = [];
    for (const [key, place] of this.#tree.entries()) if (place.segment === segment) keys.push(key);
    return keys;
  }

  /** In one pass, since a compaction deletes tens of thousands of entries on the store's thread. */
  #deleteRange(range: KeyRange): void {
    if (!this.hasKeysIn(range)) return;
    const { start, end } = range;
    const high = hasEnd(end) ? end : (this.#tree.maxKey() as Uint8Array);
    this.#tree.editRange(start, high, !hasEnd(end), (key, place) => {
      this.#count(place.segment, -key.length - place.length);
      return { delete: true };
    });
  }

  #forget(key: Uint8Array): boolean {
    const place = this.#tree.get(key);
    if (place !== undefined) this.#count(place.segment, -key.length - place.length);
    return place !== undefined;
  }

  #count(segment: Segment, bytes: number): void {
    segment.liveBytes += bytes;
    this.#liveBytes += bytes;
  }
}
