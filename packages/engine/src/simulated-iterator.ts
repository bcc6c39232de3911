import type { LevelIterator, PageOptions, StopSignal, StoredPair } from './level-page.ts';
import type { MemoryDisk, PairTree } from './memory-disk.ts';

/** What an iterator needs of its simulated database. */
interface Surroundings {
  readonly disk: MemoryDisk;
  readonly checkOpen: () => void;
  /** Releases the iterator's snapshot. */
  readonly release: () => void;
}

/** What classic-level throws when LevelDB cannot open a table. */
export function unreadableTableError(): Error {
  return Object.assign(new Error('IO error: a simulated table: Too many open files'), { code: 'LEVEL_IO_ERROR' });
}

/**
 * The twin of classic-level's iterator. Like that one it steps over the keys of a table that cannot be opened, and reports the failure
 * only from a read that ends before its limits.
 */
export class SimulatedIterator implements LevelIterator {
  readonly #tree: PairTree;
  readonly #options: PageOptions;
  readonly #surroundings: Surroundings;
  #entries: Iterator<StoredPair>;
  #status: Error | undefined;
  #isAborted = false;

  constructor(tree: PairTree, options: PageOptions & { readonly signal: StopSignal }, surroundings: Surroundings) {
    const { gte, lt, reverse, signal } = options;
    this.#tree = tree;
    this.#options = options;
    this.#surroundings = surroundings;
    this.#entries = reverse === true ? tree.entriesReversed(lt, undefined, lt !== undefined) : tree.entries(gte);
    signal.addEventListener('abort', () => {
      this.#isAborted = true;
    });
  }

  async nextv(size: number): Promise<StoredPair[]> {
    const { checkOpen, disk } = this.#surroundings;
    // An aborted iterator reads nothing from the disk.
    if (!this.#isAborted) await disk.faults.read?.();
    checkOpen();
    if (this.#isAborted) throw this.#status ?? abortedError;
    const { highWaterMarkBytes, values } = this.#options;
    const found: StoredPair[] = [];
    let bytes = 0;
    for (let next = this.#entries.next(); next.done !== true; next = this.#entries.next()) {
      const [key, value] = next.value;
      if (this.#isOutside(key)) break;
      if (disk.faults.isUnreadable?.(key) === true) {
        this.#status ??= unreadableTableError();
        continue;
      }
      found.push([key, values === false ? noBytes : value]);
      bytes += key.length + (values === false ? 0 : value.length);
      if (found.length >= size || bytes > highWaterMarkBytes) return found;
    }
    if (this.#status !== undefined) throw this.#status;
    return found;
  }

  seek(key: Uint8Array): void {
    this.#entries = this.#options.reverse === true ? this.#tree.entriesReversed(key) : this.#tree.entries(key);
  }

  async close(): Promise<void> {
    this.#surroundings.release();
  }

  #isOutside(key: Uint8Array): boolean {
    const { gte, lt } = this.#options;
    return (gte !== undefined && Buffer.compare(key, gte) < 0) || (lt !== undefined && Buffer.compare(key, lt) >= 0);
  }
}

const noBytes = new Uint8Array(0);
const abortedError = Object.assign(new Error('Operation has been aborted'), { code: 'LEVEL_ABORTED' });
