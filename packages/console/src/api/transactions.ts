import type { AbortResult, HolderList, HoldingTransaction } from '@flotilla/transaction';

export type { AbortResult, HoldingTransaction };

/** The answer of `/api/transactions`: what `flotilla transaction list --json` prints. */
export interface Transactions extends HolderList {
  /** Whether the viewer may abort a transaction here. */
  readonly isEditable: boolean;
}
