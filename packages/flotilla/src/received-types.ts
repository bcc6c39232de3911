// The present form of each type that the namespace `Database` names.
import type * as transactions from '@flotilla/transaction';
import type { DeclaredCalls, DeclaredIndex, DeclaredReads, DeclaredView, FieldsOf } from '@flotilla/transaction';
import type * as released from './transaction-types.ts';

export type {
  DeclaredCollection as Collection,
  IndexDeclarations as Indexes,
  Queue,
  QueueWorker as Worker,
  TransactionQueue,
} from '@flotilla/transaction';

/** See `Database.Transaction`. */
export type Transaction<Data> = DeclaredCalls & released.Transaction<Data>;

/** See `Database.ManualTransaction`. */
export type ManualTransaction<Data> = DeclaredCalls & released.ManualTransaction<Data>;

/** See `Database.Snapshot`. */
export type Snapshot<Data> = DeclaredReads & released.Snapshot<Data> & AsyncDisposable;

/** See `Database.Index`. */
export type Index<Value, Key, Declaration> = [Declaration] extends [undefined]
  ? transactions.QueryableIndex<Value, Key>
  : DeclaredIndex<Value, Key, FieldsOf<Value, Declaration>>;

/** See `Database.TransactionCollection`. */
export type TransactionCollection<Value, Key, Input, Declared> = DeclaredView<
  transactions.TransactionCollection<Value, Key, Input>,
  Value,
  Key,
  Declared
>;

/** See `Database.CollectionView`. */
export type CollectionView<Value, Key, Declared> = DeclaredView<
  transactions.CollectionView<Value, Key>,
  Value,
  Key,
  Declared
>;
