// The types of what a database's `transaction`, `begin` and `snapshot` give, for programs that pass them to functions of their own.
import type * as transactions from '@flotilla/transaction';
import type { JoinCalls } from '@flotilla/transaction';

/** What the function of `db.transaction` gets. A transaction from `db.begin` is one too. Write `Database.Transaction`. */
export type Transaction<Data = string> = transactions.TransactionBody<Data> & JoinCalls;

/** What `db.begin` gives: a transaction with `commit` and `rollback`. Write `Database.ManualTransaction`. */
export type ManualTransaction<Data = string> = transactions.Transaction<Data> & JoinCalls;

/** What `db.snapshot` gives. Write `Database.Snapshot`. */
export type Snapshot<Data = string> = transactions.Snapshot<Data>;
