// The types of what a database's `transaction`, `begin` and `snapshot` give, for programs that pass them to functions of their own.
import type * as transactions from '@flotilla/transaction';
import type { DeclaredCalls, DeclaredReads, JoinCalls } from '@flotilla/transaction';

/** What the function of `db.transaction` gets. A transaction from `db.begin` is one too. */
export type Transaction<Data = string> = DeclaredCalls & transactions.TransactionBody<Data> & JoinCalls;

/** What `db.begin` gives: a transaction with `commit` and `rollback`. */
export type ManualTransaction<Data = string> = DeclaredCalls & transactions.Transaction<Data> & JoinCalls;

/** What `db.snapshot` gives. */
export type Snapshot<Data = string> = DeclaredReads & transactions.Snapshot<Data> & AsyncDisposable;
