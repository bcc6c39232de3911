import { type CloseOptions, whenAborted } from '@flotilla/runtime';
import type { CoordinationBackend } from '../backend/coordination-backend.ts';
import type { KeyRange, KeyValue } from '../backend/key-value.ts';
import type { Watch, WatchEvent, WatchUpdate } from '../backend/watch.ts';
import { ClosableIterator } from '../closable-iterator.ts';
import { withCoordinationErrors } from '../coordination-error.ts';
import type { ConfigChange } from './config-value.ts';

/**
 * A stream of changes, in the order of their revisions, without gap and none twice. Read by one reader; other watches of the same keys are
 * independent of it. Ends with `return`, `close` or the caller's signal; rejects with a `CoordinationError` for a permanent failure, such
 * as a refused password.
 */
export interface ConfigWatch extends AsyncIterableIterator<ConfigChange>, AsyncDisposable {
  /** Resolves with a revision once the watch is established: every later change is delivered. */
  ready(): Promise<bigint>;
  close(options?: CloseOptions): Promise<void>;
}

/** The initial state of a watch of configuration. */
export interface ConfigWatchOptions {
  /** The first version to deliver, which may lie in the past; by default the watch delivers changes after the call. */
  readonly fromVersion?: bigint | undefined;
  /** Begins with a `reset` that holds the current values, followed by later changes; `fromVersion` is then ignored. */
  readonly initial?: boolean | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** Makes the items of a watch from what the backend tells. */
export interface WatchItems<Item> {
  /** The items for all values at a revision: at the start, and after changes were lost to compaction. */
  ofState(kvs: readonly KeyValue[], revision: bigint): readonly Item[];
  ofEvent(event: WatchEvent): Item;
}

/** The dependencies of a watch. */
export interface ConfigWatchContext<Item> {
  readonly backend: CoordinationBackend;
  readonly items: WatchItems<Item>;
}

/** A watch of the values in `range`. */
export class BackendConfigWatch<Item> extends ClosableIterator<Item> {
  readonly #context: ConfigWatchContext<Item>;
  readonly #range: KeyRange;
  /** Ends reads and the watch beneath. */
  readonly #end = new AbortController();
  readonly #unlink: () => void;
  readonly #changes: AsyncGenerator<Item, void>;
  readonly #beginning: Promise<Beginning<Item>>;

  constructor(
    context: ConfigWatchContext<Item>,
    range: KeyRange,
    { signal, initial, fromVersion }: ConfigWatchOptions,
  ) {
    super();
    this.#context = context;
    this.#range = range;
    this.#unlink = whenAborted(signal, () => this.#end.abort(signal?.reason));
    this.#beginning = initial === true ? this.#readAll() : this.#stand(this.#open(fromVersion));
    // The reader gets the error.
    this.#beginning.catch(() => {});
    this.#changes = this.#follow();
  }

  async ready(): Promise<bigint> {
    return (await this.#beginning).revision;
  }

  next(): Promise<IteratorResult<Item, void>> {
    return this.#changes.next();
  }

  async close(): Promise<void> {
    this.#end.abort();
    await this.#changes.return();
  }

  #open(startRevision: bigint | undefined): Watch {
    return this.#context.backend.watch({ ...this.#range, startRevision, previous: true }, { signal: this.#end.signal });
  }

  /** Waits until the server has the watch. */
  async #stand(watch: Watch): Promise<Beginning<Item>> {
    const first = await withCoordinationErrors('watching configuration', () => watch.next());
    if (first.done === true) return { revision: 0n, watch, changes: [] };
    if (first.value.type === 'compacted') return this.#readAll();
    return { revision: first.value.revision, watch, changes: this.#changesOf(first.value) };
  }

  /** Reads the current values, and starts a watch of later changes. */
  async #readAll(): Promise<Beginning<Item>> {
    const { backend, items } = this.#context;
    const { kvs, revision } = await withCoordinationErrors('reading configuration', () =>
      backend.range(this.#range, { signal: this.#end.signal }),
    );
    const changes = items.ofState(kvs, revision);
    return { revision, watch: this.#open(revision + 1n), changes };
  }

  async *#follow(): AsyncGenerator<Item, void> {
    let watch: Watch | undefined;
    try {
      let beginning = await this.#beginning;
      for (;;) {
        ({ watch } = beginning);
        yield* beginning.changes;
        const compacted = yield* this.#read(watch);
        if (!compacted) return;
        beginning = await this.#readAll();
      }
    } catch (error) {
      // The end that was asked for is silent, wherever it came.
      if (!this.#end.signal.aborted) throw error;
    } finally {
      this.#unlink();
      await watch?.close();
    }
  }

  /** Yields what a watch brings until it ends; returns whether it lost changes to compaction. */
  async *#read(watch: Watch): AsyncGenerator<Item, boolean> {
    for (;;) {
      const { done, value } = await withCoordinationErrors('watching configuration', () => watch.next());
      if (done === true) return false;
      if (value.type === 'compacted') return true;
      yield* this.#changesOf(value);
    }
  }

  #changesOf(update: WatchUpdate): readonly Item[] {
    return update.type === 'events' ? update.events.map((event) => this.#context.items.ofEvent(event)) : [];
  }
}

/** An established watch, and the changes to yield before its first update. */
interface Beginning<Item> {
  readonly revision: bigint;
  readonly watch: Watch;
  readonly changes: readonly Item[];
}
