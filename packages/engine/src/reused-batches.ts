// classic-level frees the memory of a chained batch only when the garbage collector finds the batch, and does not tell the collector how
// large the batch is. Under load, hundreds of mebibytes of written batches would wait for that. A chained batch cannot be written twice
// through its public methods, so one batch is filled again and again through the methods that abstract-level specifies for implementors.
import type { LevelBatch } from './level.ts';
import type { ByteLevel } from './open-level.ts';

interface NativeBatch {
  _put(key: Uint8Array, value: Uint8Array): void;
  _del(key: Uint8Array): void;
  _clear(): void;
  _write(options: { readonly sync: boolean }): Promise<void>;
  close(): Promise<void>;
}

/** A batch never shrinks, so one that has grown beyond this is left to the garbage collector. */
const maxKeptBytes = 16 * 1024 * 1024;

/** Makes the batches of one database. A batch takes over the memory of the last one that was written. */
export class ReusedBatches {
  readonly #level: ByteLevel;
  #spare: NativeBatch | undefined;

  constructor(level: ByteLevel) {
    this.#level = level;
  }

  /** The batch may be written once. */
  next(): LevelBatch {
    const native = this.#spare ?? (this.#level.batch() as unknown as NativeBatch);
    this.#spare = undefined;
    let bytes = 0;
    const batch = {
      length: 0,
      put(key: Uint8Array, value: Uint8Array): void {
        native._put(key, value);
        batch.length += 1;
        bytes += key.length + value.length;
      },
      del(key: Uint8Array): void {
        native._del(key);
        batch.length += 1;
        bytes += key.length;
      },
      write: (options: { readonly sync: boolean }) => this.#write(native, bytes, options),
    };
    return batch;
  }

  async #write(native: NativeBatch, bytes: number, options: { readonly sync: boolean }): Promise<void> {
    // The addon does not check this, and would crash.
    if (this.#level.status !== 'open') {
      throw Object.assign(new Error('the database is not open'), { code: 'LEVEL_DATABASE_NOT_OPEN' });
    }
    try {
      await native._write(options);
    } finally {
      native._clear();
      if (this.#spare === undefined && bytes <= maxKeptBytes) this.#spare = native;
      else await native.close();
    }
  }
}
