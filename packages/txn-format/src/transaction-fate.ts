import type { ClientInfo } from '@flotilla/runtime';

/** The status of a transaction; a commit or a rollback is final. */
export type TransactionFate =
  | { readonly type: 'committed'; readonly commit: bigint }
  | { readonly type: 'rolledBack' }
  /** The transaction is still running; `mayPass` means that it will commit after the reader's snapshot. */
  | { readonly type: 'alive'; readonly mayPass: boolean; readonly client?: ClientInfo | undefined };
