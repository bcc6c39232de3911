// A copy such as `{ ...item }` has nothing by which it differs from new input with the same fields. So `put` compares a value with what the
// program has last read of the key, as a transaction does with its own reads.
//
// Invariant: what is remembered is a copy, so that no read keeps the buffer of a whole answer alive.
import { keyText } from '@flotilla/region';
import type { ValueSchema } from './value-schema.ts';

/** The reads of at least so many bytes are remembered, and of about twice as many at most. */
const bytesPerGeneration = 2 * 1024 * 1024;
/** The memory of a read beside its key and its content. */
const bytesPerRead = 96;

const bySchema = new WeakMap<ValueSchema, RecentReads>();

/** The contents that a program has read under one schema, by their stored keys, and has not replaced since. */
export class RecentReads {
  #newer = new Map<string, string>();
  #older = new Map<string, string>();
  #newerBytes = 0;

  /** All handles with one schema share its reads, since a program may make a handle for each call. */
  static of(schema: ValueSchema): RecentReads {
    return bySchema.getOrInsertComputed(schema, () => new RecentReads());
  }

  /** `bytes` hold the content from a position on. */
  note(key: Uint8Array, bytes: Uint8Array, from: number): void {
    if (this.#newerBytes >= bytesPerGeneration) {
      this.#older = this.#newer;
      this.#newer = new Map();
      this.#newerBytes = 0;
    }
    this.#newerBytes += bytesPerRead + key.length + bytes.length;
    this.#newer.set(keyText(key), keyText(bytes).slice(from));
  }

  /** `isWanted` is asked only for a key that was read. */
  contentOf(key: Uint8Array, isWanted: () => boolean): Uint8Array | undefined {
    if (this.#newerBytes === 0) return undefined;
    const name = keyText(key);
    const content = this.#newer.get(name) ?? this.#older.get(name);
    return content !== undefined && isWanted() ? Buffer.from(content, 'latin1') : undefined;
  }

  forget(key: Uint8Array): void {
    if (this.#newerBytes === 0) return;
    const name = keyText(key);
    this.#newer.delete(name);
    this.#older.delete(name);
  }
}
