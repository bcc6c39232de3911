import { type ByteMap, createByteMap } from './byte-map.ts';
import { compareBytes, hasEnd } from './byte-order.ts';
import type { KeyRange } from './engine.ts';

/** Keeps the values that keys had before they changed. */
export interface ValueKeeper {
  /** Whether the value of a key has to be kept before it changes for the first time. */
  needs(key: Uint8Array): boolean;
  /** Keeps what a key was, `undefined` where there was none. Invariant: before the first write that changes it begins. */
  keep(key: Uint8Array, value: Uint8Array | undefined): void;
}

/** The values that some ranges of a database had at one moment, where LevelDB has other ones now. */
export class KeptValues implements ValueKeeper {
  /** The only ranges that will be read. */
  ranges: readonly KeyRange[];
  readonly values: ByteMap<Uint8Array | undefined> = createByteMap();

  constructor(ranges: readonly KeyRange[]) {
    this.ranges = ranges;
  }

  needs(key: Uint8Array): boolean {
    return this.contains(key) && !this.values.has(key);
  }

  keep(key: Uint8Array, value: Uint8Array | undefined): void {
    this.values.set(key, value);
  }

  contains(key: Uint8Array): boolean {
    return this.ranges.some(
      ({ start, end }) => compareBytes(key, start) >= 0 && (!hasEnd(end) || compareBytes(key, end) < 0),
    );
  }
}
