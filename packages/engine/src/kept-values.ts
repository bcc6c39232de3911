import { type ByteMap, createByteMap } from './byte-map.ts';
import { compareBytes, hasEnd } from './byte-order.ts';
import type { KeyRange } from './engine.ts';
import type { EngineError } from './engine-error.ts';

/** What a kept pair takes besides its bytes: two buffers and a place in the tree. */
const entryBytes = 200;

/** Keeps the values that keys had before they changed. */
export interface ValueKeeper {
  /** Whether the value of a key has to be kept before it changes for the first time. */
  needs(key: Uint8Array): boolean;
  /** Keeps what a key was, `undefined` where there was none. Invariant: before the first write that changes it begins. */
  keep(key: Uint8Array, value: Uint8Array | undefined): void;
  /** Tells that a value is about to change which could not be read, so that the keeper's moment is lost. */
  lose?(error: EngineError): void;
  /** Makes room in memory, if that is due. The write waits for it. Never rejects. */
  relieve?(): Promise<void> | undefined;
}

/** The values that some ranges of a database had at one moment, where LevelDB has other ones now. */
export class KeptValues {
  /** The only ranges that will be read. */
  ranges: readonly KeyRange[];
  readonly values: ByteMap<Uint8Array | undefined> = createByteMap();
  /** Roughly the memory that the values take. */
  bytes = 0;

  constructor(ranges: readonly KeyRange[]) {
    this.ranges = ranges;
  }

  needs(key: Uint8Array): boolean {
    return this.contains(key) && !this.values.has(key);
  }

  keep(key: Uint8Array, value: Uint8Array | undefined): void {
    this.values.set(key, value);
    this.bytes += entryBytes + key.length + (value?.length ?? 0);
  }

  clear(): void {
    this.values.clear();
    this.bytes = 0;
  }

  contains(key: Uint8Array): boolean {
    return this.ranges.some(
      ({ start, end }) => compareBytes(key, start) >= 0 && (!hasEnd(end) || compareBytes(key, end) < 0),
    );
  }
}
