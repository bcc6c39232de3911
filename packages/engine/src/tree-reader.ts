import { copyBytes } from '@flotilla/runtime';
import { type ByteMap, walk } from './byte-map.ts';
import type { EngineReader, EngineSnapshot, IterateOptions, KeyValue, ScanOptions } from './engine.ts';
import { checkKey, EngineError } from './engine-error.ts';

/** A database whose keys lie in a tree in memory. An entry of the tree is a value, or tells where the value is. */
export interface TreeSource<Entry> {
  readonly path: string | undefined;
  /** Throws when the tree can no longer be read. */
  readonly tree: () => ByteMap<Entry>;
  /** The entry's value, in memory that belongs to the caller. */
  readonly read: (entry: Entry) => Uint8Array;
  /** Keeps the values of the present entries readable, until the returned function is called. */
  readonly pin?: () => () => void;
}

/** Reads a tree, either the live one or a frozen clone. */
export class TreeReader<Entry> implements EngineReader {
  readonly path: string | undefined;
  readonly #source: TreeSource<Entry>;

  constructor(source: TreeSource<Entry>) {
    this.path = source.path;
    this.#source = source;
  }

  getSync(key: Uint8Array): Uint8Array | undefined {
    checkKey(key);
    const entry = this.#source.tree().get(key);
    return entry === undefined ? undefined : this.#source.read(entry);
  }

  async get(key: Uint8Array): Promise<Uint8Array | undefined> {
    return this.getSync(key);
  }

  async getMany(keys: readonly Uint8Array[]): Promise<(Uint8Array | undefined)[]> {
    return keys.map((key) => this.getSync(key));
  }

  async scan(options: ScanOptions): Promise<KeyValue[]> {
    const { limit = Number.POSITIVE_INFINITY, maxBytes = Number.POSITIVE_INFINITY } = options;
    const pairs: KeyValue[] = [];
    let bytes = 0;
    if (limit < 1) return pairs;
    for (const [key, entry] of walk(this.#source.tree(), options)) {
      const value = this.#source.read(entry);
      pairs.push({ key: copyBytes(key), value });
      bytes += key.length + value.length;
      if (pairs.length >= limit || bytes >= maxBytes) break;
    }
    return pairs;
  }

  async *iterate(options: IterateOptions, batchSize = 256): AsyncIterable<KeyValue[]> {
    const release = this.#source.pin?.();
    try {
      let batch: KeyValue[] = [];
      for (const [key, entry] of walk(this.#source.tree().clone(), options)) {
        batch.push({ key: copyBytes(key), value: this.#source.read(entry) });
        if (batch.length < batchSize) continue;
        yield batch;
        // The engine or the snapshot may have been closed meanwhile.
        this.#source.tree();
        batch = [];
      }
      if (batch.length > 0) yield batch;
    } finally {
      release?.();
    }
  }

  snapshot(): EngineSnapshot {
    const { path, pin, read, tree } = this.#source;
    const frozen = tree().clone();
    const release = pin?.();
    let isClosed = false;
    const whileOpen = (): ByteMap<Entry> => {
      if (isClosed) throw new EngineError('snapshotClosed', 'the snapshot is closed');
      tree();
      return frozen;
    };
    const close = async (): Promise<void> => {
      if (!isClosed) release?.();
      isClosed = true;
    };
    return Object.assign(new TreeReader({ path, read, tree: whileOpen }), { close });
  }
}
