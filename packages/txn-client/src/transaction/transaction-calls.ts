import type { CloseOptions } from '@flotilla/runtime';
import type { LockOptions } from '../input/begin-options.ts';
import type { DataInput } from '../input/data-codec.ts';
import type { ReadView, ViewReader } from '../read/read-view.ts';
import type { DependentValue } from '../table/dependent-values.ts';
import type { KeysOrRange } from '../table/patch-buffer.ts';
import type { KeyPatch } from '../table/patched-key.ts';

/** The calls of a transaction between its begin and its end. */
export interface TransactionBody<Data> extends ReadView<Data> {
  /** How often the closure has been called by now; 1 the first time. */
  readonly attempt: number;
  /** Writes a key when the transaction commits; the transaction itself sees it at once. */
  put(key: DataInput, value: DataInput): void;
  /** Deletes a key when the transaction commits. */
  delete(key: DataInput): void;
  /**
   * Reads a key and keeps others from writing it until the end, whether or not it is there. As the very first call, with no read beside it, it sees the newest
   * value; later on a key that has changed since the transaction began is a `conflict`, except in a run that follows a lost one.
   */
  getForUpdate(key: DataInput, options?: LockOptions): Promise<Data | undefined>;
}

/** Reads stored keys in one snapshot. Where a call that works at the stores is missing, its caller reads the pairs. */
export type PairReader = Pick<ViewReader<unknown>, 'ownWrites' | 'readPage' | 'readPairs' | 'scanPairs' | 'scanRuns'> &
  Partial<
    Pick<
      ViewReader<unknown>,
      'addKeys' | 'addRange' | 'countLasting' | 'inSlices' | 'keepFound' | 'keepOpen' | 'pagePairs' | 'readMatching'
    >
  >;

/** The reader of a program's snapshot or transaction. */
export type ProgramReader = PairReader & Pick<ViewReader<unknown>, 'readFor'>;

/** What a transaction can put under a key. */
export type WrittenValue = Uint8Array | DependentValue;

/** Reads, writes and locks the stored keys of collections in one transaction. */
export interface EntryAccess {
  /** A promise while values that were written before are still being checked. The reader shows the patches of the keys that are named, or lie in the range, and so reads those keys. */
  readonly reader: (of?: KeysOrRange) => ProgramReader | Promise<ProgramReader>;
  /** `name` is the key's `keyText`, if the caller has that. A dependent value makes the transaction read the key, after its earlier writes. */
  write(key: Uint8Array, value: WrittenValue | Promise<WrittenValue> | undefined, name?: string): void;
  patch?(key: Uint8Array, patch: KeyPatch): void;
  lock(key: Uint8Array, options: LockOptions): Promise<Uint8Array | undefined>;
  /** @throws {TransactionError} with code `transactionTooLarge` for more keys than `lockMany` may be given. */
  checkLockCount(count: number): void;
  /** Where this is missing, `lock` is called for each key. */
  lockMany?(keys: readonly Uint8Array[], options: LockOptions): Promise<(Uint8Array | undefined)[]>;
}

/** A transaction that is ended by hand. Left without a commit, as by `await using`, it is rolled back. */
export interface Transaction<Data> extends TransactionBody<Data>, AsyncDisposable {
  /**
   * Writes everything, or nothing. After `lockTimeout` the transaction can be committed again or rolled back.
   *
   * @throws {TransactionError} with code `outcomeUnknown` when nobody can tell; with any other, nothing was written.
   */
  commit(): Promise<void>;
  /** Gives everything up. Never fails, also after a failure and when it is called again. Locks that are left at the limits end with their ttl. */
  rollback(options?: CloseOptions): Promise<void>;
}
