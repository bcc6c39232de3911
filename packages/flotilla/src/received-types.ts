// The types that the namespace `Database` names.
import type * as transactions from '@flotilla/transaction';
import type { DeclaredIndex, DeclaredView, FieldsOf } from '@flotilla/transaction';

export type {
  DeclaredCollection as Collection,
  IndexDeclarations as Indexes,
  Queue,
  QueueWorker as Worker,
  TransactionQueue,
} from '@flotilla/transaction';
export type { ManualTransaction, Snapshot, Transaction } from './transaction-types.ts';

/** See `Database.Index`. */
export type Index<Value, Key, Declaration> = [Declaration] extends [undefined]
  ? transactions.Index<Value, Key>
  : DeclaredIndex<Value, Key, FieldsOf<Value, Key, Declaration>>;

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
