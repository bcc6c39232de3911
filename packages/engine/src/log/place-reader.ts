import { walk } from '../byte-map.ts';
import type { EngineReader, EngineSnapshot, IterateOptions, KeyValue, ScanOptions } from '../engine.ts';
import { checkKey, EngineError } from '../engine-error.ts';
import { DamageError } from '../integrity/damage.ts';
import { toEngineError } from '../level-failure.ts';
import { valueChecksum } from './log-format.ts';
import { segmentDamage } from './log-reader.ts';
import type { PlaceTree } from './place-index.ts';
import type { Place } from './segment.ts';

/** Reads through an index, either the live one or a frozen clone. */
export class PlaceReader implements EngineReader {
  readonly path: string | undefined;
  readonly #tree: () => PlaceTree;
  readonly #pin: () => () => void;

  /** `tree` gives the index, and throws when it can no longer be read; `pin` keeps its segments until its answer is called. */
  constructor(path: string | undefined, tree: () => PlaceTree, pin: () => () => void) {
    this.path = path;
    this.#tree = tree;
    this.#pin = pin;
  }

  getSync(key: Uint8Array): Uint8Array | undefined {
    checkKey(key);
    const place = this.#tree().get(key);
    return place === undefined ? undefined : readValue(place, this.path);
  }

  async get(key: Uint8Array): Promise<Uint8Array | undefined> {
    return this.getSync(key);
  }

  async scan(options: ScanOptions): Promise<KeyValue[]> {
    const { limit = Number.POSITIVE_INFINITY, maxBytes = Number.POSITIVE_INFINITY } = options;
    const pairs: KeyValue[] = [];
    let bytes = 0;
    if (limit < 1) return pairs;
    for (const [key, place] of walk(this.#tree(), options)) {
      pairs.push({ key, value: readValue(place, this.path) });
      bytes += key.length + place.length;
      if (pairs.length >= limit || bytes >= maxBytes) break;
    }
    return pairs;
  }

  async *iterate(options: IterateOptions, batchSize = 256): AsyncIterable<KeyValue[]> {
    const release = this.#pin();
    try {
      let batch: KeyValue[] = [];
      for (const [key, place] of walk(this.#tree().clone(), options)) {
        batch.push({ key, value: readValue(place, this.path) });
        if (batch.length < batchSize) continue;
        yield batch;
        this.#tree();
        batch = [];
      }
      if (batch.length > 0) yield batch;
    } finally {
      release();
    }
  }
}

/** @throws {DamageError} when the value has changed on the disk since the log was opened. */
export function readValue({ segment, position, length, checksum }: Place, path: string | undefined): Uint8Array {
  if (length === 0) return new Uint8Array(0);
  try {
    const value = segment.file.readSync(position, length);
    if (valueChecksum(value) === checksum) return value;
  } catch (error) {
    throw toEngineError(error, 'reading the log', path ?? 'memory');
  }
  const reason = `the value at byte ${position} does not match its checksum`;
  throw new DamageError([segmentDamage(path, segment.number, reason)], path);
}

/** A frozen clone of the index, which keeps its segments until it is closed. */
export class LogSnapshot extends PlaceReader implements EngineSnapshot {
  readonly #close: () => void;

  constructor(path: string | undefined, tree: PlaceTree, check: () => void, release: () => void) {
    let isClosed = false;
    const read = (): PlaceTree => {
      if (isClosed) throw new EngineError('snapshotClosed', 'the snapshot is closed');
      check();
      return tree;
    };
    super(path, read, () => () => {});
    this.#close = () => {
      if (!isClosed) release();
      isClosed = true;
    };
  }

  async close(): Promise<void> {
    this.#close();
  }
}
