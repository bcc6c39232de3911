import { keyText } from '@flotilla/region';
import { assert } from '@flotilla/runtime';
import type { WriteBatch } from './engine.ts';
import { checkKey } from './engine-error.ts';

/** The last operation on a key; a value of `undefined` deletes it. */
export interface PendingOperation {
  readonly key: Uint8Array;
  readonly value: Uint8Array | undefined;
}

/**
 * The batch of every engine here: operations as they were added. Keys and values are kept, not copied.
 *
 * Rejected: filling LevelDB's native batch while the caller adds, since a batch that is dropped would hold native
 * memory until it is collected, and no other engine could take it.
 */
export class OperationBatch implements WriteBatch {
  /** Key and value by turns; a value of `undefined` deletes. */
  readonly operations: (Uint8Array | undefined)[] = [];
  #byteLength = 0;
  #isUsed = false;
  #table: Map<string, PendingOperation> | undefined;
  #prepared = 0;

  put(key: Uint8Array, value: Uint8Array): void {
    checkKey(key);
    this.operations.push(key, value);
    this.#byteLength += key.length + value.length;
  }

  delete(key: Uint8Array): void {
    checkKey(key);
    this.operations.push(key, undefined);
    this.#byteLength += key.length;
  }

  prepare(): void {
    this.#table ??= new Map();
    for (; this.#prepared < this.operations.length; this.#prepared += 2) {
      const key = this.operations[this.#prepared] as Uint8Array;
      this.#table.set(keyText(key), { key, value: this.operations[this.#prepared + 1] });
    }
  }

  /** The last operation on each key; `undefined` for a batch that was never prepared. */
  table(): Map<string, PendingOperation> | undefined {
    if (this.#table !== undefined) this.prepare();
    return this.#table;
  }

  get count(): number {
    return this.operations.length / 2;
  }

  get byteLength(): number {
    return this.#byteLength;
  }

  /** The operations in order; a value of `undefined` deletes. */
  *[Symbol.iterator](): Generator<{ readonly key: Uint8Array; readonly value: Uint8Array | undefined }> {
    for (let position = 0; position < this.operations.length; position += 2) {
      yield { key: this.operations[position] as Uint8Array, value: this.operations[position + 1] };
    }
  }

  /** Repeats the operations on `target`, in order. */
  replay(target: { put(key: Uint8Array, value: Uint8Array): unknown; delete(key: Uint8Array): unknown }): void {
    for (let position = 0; position < this.operations.length; position += 2) {
      const key = this.operations[position] as Uint8Array;
      const value = this.operations[position + 1];
      if (value === undefined) target.delete(key);
      else target.put(key, value);
    }
  }

  /** Marks the batch as used; a second time is a bug of the caller. */
  static consume(batch: WriteBatch): OperationBatch {
    assert(batch instanceof OperationBatch, 'a batch made by another engine');
    assert(!batch.#isUsed, 'a write batch is used once');
    batch.#isUsed = true;
    return batch;
  }
}
