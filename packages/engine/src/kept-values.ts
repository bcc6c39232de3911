import { createKeyTextMap, keyText } from '@flotilla/region';
import { compareBytes, hasEnd } from './byte-order.ts';
import type { KeyRange } from './engine.ts';
import type { EngineError } from './engine-error.ts';

/** A key with the value that it had; `undefined` where it had none. */
export type KeptPair = readonly [key: Uint8Array, value: Uint8Array | undefined];

/** What a kept pair takes besides its bytes: a string, a buffer, and a place in the table and in the tree. */
const entryBytes = 200;
/** No byte stands for this character. */
const behindAllKeys = '\u0100';

/** Keeps the values that keys had before they changed. */
export interface OldValueSink {
  /** Whether the value of a key has to be kept before it changes for the first time. */
  needs(key: Uint8Array): boolean;
  /** Keeps what a key was, `undefined` where there was none. Invariant: before the first write that changes it begins. */
  keep(key: Uint8Array, value: Uint8Array | undefined): void;
  /** Tells that a value is about to change which could not be read, so that the sink's moment is lost. */
  lose?(error: EngineError): void;
  /** Makes room in memory, if that is due. The write waits for it. Never rejects. */
  relieve?(): Promise<void> | undefined;
}

/**
 * The values that some ranges of a database had at one moment, where LevelDB has other ones now. Every write to those ranges pays for
 * keeping them, so that keys go into a hash table, and are sorted only when a reader asks for a range.
 */
export class KeptValues {
  /** The only ranges that will be read. */
  ranges: readonly KeyRange[];
  /** Roughly the memory that the values take. */
  bytes = 0;
  readonly #values = new Map<string, Uint8Array | undefined>();
  #sorted: ReturnType<typeof createKeyTextMap<undefined>> | undefined;
  #unsorted: string[] = [];
  #hasReadRange = false;

  constructor(ranges: readonly KeyRange[]) {
    this.ranges = ranges;
  }

  needs(key: Uint8Array): boolean {
    return this.contains(key) && !this.has(key);
  }

  has(key: Uint8Array): boolean {
    return this.#values.size > 0 && this.#values.has(keyText(key));
  }

  get(key: Uint8Array): Uint8Array | undefined {
    return this.#values.get(keyText(key));
  }

  /** The pairs of a range in the order of their keys. The keys are copies. */
  within({ start, end }: KeyRange): KeptPair[] {
    if (this.#values.size === 0) return [];
    const names = this.#namesWithin(keyText(start), hasEnd(end) ? keyText(end) : behindAllKeys);
    return names.map((name) => [Buffer.from(name, 'latin1'), this.#values.get(name)]);
  }

  keep(key: Uint8Array, value: Uint8Array | undefined): void {
    const name = keyText(key);
    const { size } = this.#values;
    if (this.#values.set(name, value).size > size) this.#unsorted.push(name);
    this.bytes += entryBytes + key.length + (value?.length ?? 0);
  }

  clear(): void {
    this.#values.clear();
    this.#sorted = undefined;
    this.#unsorted = [];
    this.bytes = 0;
  }

  contains(key: Uint8Array): boolean {
    for (const { end, start } of this.ranges)
      if (compareBytes(key, start) >= 0 && (!hasEnd(end) || compareBytes(key, end) < 0)) return true;
    return false;
  }

  /** Most views read a single slice, for which a pass over the keys is cheaper than the tree. */
  #namesWithin(from: string, to: string): string[] {
    if (!this.#hasReadRange) {
      this.#hasReadRange = true;
      return this.#unsorted.filter((name) => from <= name && name < to).sort();
    }
    this.#sorted ??= createKeyTextMap();
    for (const name of this.#unsorted) this.#sorted.set(name, undefined);
    this.#unsorted = [];
    return from < to ? this.#sorted.getRange(from, to).map(([name]) => name) : [];
  }
}
