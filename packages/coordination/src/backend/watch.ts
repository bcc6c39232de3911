import type { CloseOptions } from '@flotilla/runtime';
import type { KeyRange, KeyValue } from './key-value.ts';

/** The target of a watch. */
export interface WatchRequest extends KeyRange {
  /**
   * The first revision to deliver, which may lie in the past unless it is compacted; by default the watch delivers changes after the call.
   * At the compacted revision itself a backend may report `compacted`, because etcd drops that revision's deletions.
   */
  readonly startRevision?: bigint | undefined;
  /** Brings each key as it was before the change, as far as that is not compacted. */
  readonly previous?: boolean | undefined;
  /** Leaves out puts, or deletes. */
  readonly ignore?: 'put' | 'delete' | undefined;
}

/** One change of one key. Of a deleted key, `kv` has key and `modRevision` alone. */
export interface WatchEvent {
  readonly type: 'put' | 'delete';
  readonly kv: KeyValue;
  readonly previous?: KeyValue | undefined;
}

/** A message of a watch. */
export type WatchUpdate =
  /** All changes of interest up to `revision`, in revision order, none twice; a revision is never cut in two. */
  | { readonly type: 'events'; readonly revision: bigint; readonly events: readonly WatchEvent[] }
  /**
   * All matching events up to `revision` have been yielded. The first update of a watch is of this type, and means that the watch is
   * established.
   */
  | { readonly type: 'progress'; readonly revision: bigint }
  /** The events up to `compactRevision` are compacted, and lost. The watch ends; to continue, read the range and start a new watch. */
  | { readonly type: 'compacted'; readonly compactRevision: bigint };

/**
 * A watch with a single reader. Events that are not fetched wait on the server or are read again, so memory does not grow. The watch
 * survives broken connections and changes of leader. It ends without an error on `return`, `close` or the caller's signal, and after
 * `compacted`. It rejects with a `BackendError` for a permanent failure, such as a refused password.
 */
export interface Watch extends AsyncIterableIterator<WatchUpdate>, AsyncDisposable {
  /** Asks for a `progress` update soon, with a revision of at least the one that is current now. */
  requestProgress(): void;
  close(options?: CloseOptions): Promise<void>;
}
