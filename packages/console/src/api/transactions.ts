import type { AbortResult, HoldingTransaction, LockReport } from '@flotilla/transaction';

export type { AbortResult, HoldingTransaction };

/** The answer of `/api/transactions`: what `flotilla transaction list --json` prints. */
export interface Transactions extends LockReport {
  /** Whether the viewer may abort a transaction here. */
  readonly isEditable: boolean;
}
