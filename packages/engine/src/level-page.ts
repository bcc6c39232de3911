// An iterator of LevelDB steps over a table or block that it cannot read, and notes that only in its status, where the error stays for good.
// Its pairs then lack keys, or have old values and deleted keys. classic-level looks at the status only when `ReadMany` in its `binding.cc`
// ends before a limit: at the end of the range, or because the iterator was aborted.
//
// Invariant: no pair leaves `readPage` before the status is known, and nothing else in the engine opens an iterator.
import { assert, hasCode } from '@flotilla/runtime';

/** A key and a value, as classic-level gives them. */
export type StoredPair = [Uint8Array, Uint8Array];

/** Which pairs a page has; see `IteratorOptions` of classic-level. */
export interface PageOptions {
  readonly gte?: Uint8Array;
  readonly lt?: Uint8Array;
  readonly reverse?: boolean;
  /** False to read keys alone. They come with empty values, and are not checked for damage. */
  readonly values?: boolean;
  /** The page ends with the pair that takes it beyond this many bytes. */
  readonly highWaterMarkBytes: number;
}

/** The first pairs of a range. */
export interface Page {
  readonly pairs: StoredPair[];
  /** False if a limit has ended the page, so that the range may have more. */
  readonly isLast: boolean;
}

/** What `readPage` uses of classic-level, and what the simulated twin imitates. */
export interface PageSource {
  iterator(options: PageOptions & { readonly signal: StopSignal; readonly valueEncoding?: string }): LevelIterator;
}

/** An iterator of classic-level. */
export interface LevelIterator {
  nextv(size: number): Promise<StoredPair[]>;
  seek(key: Uint8Array): void;
  close(): Promise<void>;
}

/** Aborts the addon's iterator alone. After a real `AbortSignal`, abstract-level would refuse the next read without asking the addon. */
export class StopSignal {
  readonly aborted = false;
  stop: (() => void) | undefined;

  addEventListener(_type: 'abort', listener: () => void): void {
    this.stop = listener;
  }

  removeEventListener(): void {}
}

/** Fewer bytes are not worth another call into the thread pool. */
const maxKeptBytes = 32 * 1024;
/** What the addon keeps for a pair beside its key and value. */
const bytesPerPair = 96;

/** Reads up to `size` pairs, under a snapshot of LevelDB that lasts until the promise is settled. Rejects if LevelDB has left anything out. */
export async function readPage(source: PageSource, options: PageOptions, size: number): Promise<Page> {
  const signal = new StopSignal();
  // The addon makes an empty value even where none is wanted, and an empty text costs far less than a Buffer.
  const iterator = source.iterator({ ...options, signal, ...(options.values === false && { valueEncoding: 'utf8' }) });
  try {
    const pairs = await iterator.nextv(size);
    const bytes = pairs.reduce((sum, pair) => sum + pair[0].length + (pair[1]?.length ?? 0), 0);
    const isLast = pairs.length < size && bytes <= options.highWaterMarkBytes;
    const last = pairs.at(-1);
    if (!isLast) await checkStatus(iterator, signal);
    else if (last !== undefined && pairs.length > 1 && bytes + pairs.length * bytesPerPair > maxKeptBytes) {
      // The addon keeps a copy of its last page until the garbage collector finds the iterator, and does not tell the collector how large
      // that page is. One more read frees the copy, but an iterator at its end reads only after a seek.
      iterator.seek(last[0]);
      await checkStatus(iterator, signal);
    }
    return { pairs, isLast };
  } finally {
    await iterator.close();
  }
}

/**
 * A read of an aborted iterator takes no step, and fails with the status, or with `LEVEL_ABORTED` if that is good. A step to the next pair,
 * or a seek to the end, could pass any number of deleted keys and overwritten values.
 */
async function checkStatus(iterator: LevelIterator, signal: StopSignal): Promise<void> {
  signal.stop?.();
  const error = await iterator.nextv(1).then(
    () => undefined,
    (thrown: unknown) => thrown,
  );
  assert(error !== undefined, 'an aborted iterator reads nothing');
  if (!hasCode(error, 'LEVEL_ABORTED')) throw error;
}
