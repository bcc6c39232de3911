import type { EngineSnapshot, IterateOptions, KeyValue, ScanOptions } from './engine.ts';
import { EngineError } from './engine-error.ts';
import type { LevelView } from './level-view.ts';

/** A view that its reader closes. Reads that are under way then are finished first, except for iterations. */
export class LevelSnapshot implements EngineSnapshot {
  readonly #view: LevelView;
  readonly #release: () => void;
  readonly #underWay = new Set<Promise<unknown>>();
  #isClosed = false;

  constructor(view: LevelView, release: () => void) {
    this.#view = view;
    this.#release = release;
  }

  get path(): string | undefined {
    return this.#view.path;
  }

  get keptBytes(): number {
    return this.#view.keptBytes;
  }

  getSync(key: Uint8Array): Uint8Array | undefined {
    this.#checkOpen();
    return this.#view.getSync(key);
  }

  get(key: Uint8Array): Promise<Uint8Array | undefined> {
    return this.#finish(() => this.#view.get(key));
  }

  scan(options: ScanOptions): Promise<KeyValue[]> {
    return this.#finish(() => this.#view.scan(options));
  }

  async *iterate(options: IterateOptions, batchSize?: number): AsyncIterable<KeyValue[]> {
    this.#checkOpen();
    for await (const pairs of this.#view.iterate(options, batchSize)) {
      this.#checkOpen();
      yield pairs;
    }
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    if (this.#underWay.size > 0) await Promise.allSettled(this.#underWay);
    this.#release();
  }

  #finish<Value>(read: () => Promise<Value>): Promise<Value> {
    if (this.#isClosed) return Promise.reject(this.#closedError());
    const reading = read();
    const end = () => this.#underWay.delete(reading);
    this.#underWay.add(reading);
    reading.then(end, end);
    return reading;
  }

  #closedError(): EngineError {
    return new EngineError('snapshotClosed', 'the snapshot is closed', this.path);
  }

  #checkOpen(): void {
    if (this.#isClosed) throw this.#closedError();
  }
}
