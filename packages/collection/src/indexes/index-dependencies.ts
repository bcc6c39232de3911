import type {
  CallTime,
  ClientDependencies,
  ClientTransaction,
  FirstScan,
  OuterRead,
  PairReader,
} from '@flotilla/txn-client';
import type { CollectionCallOptions as Options } from '../call-options.ts';
import type { IndexMaintainer } from './index-maintainer.ts';

/** What the work on indexes needs of a client. */
export interface IndexDependencies extends ClientDependencies {
  /** With a `weight` the transaction is a whole call of the program, and waits for admission. */
  readonly transact: <Result>(
    body: (tx: ClientTransaction<unknown>) => Promise<Result>,
    options: Options & { readonly attempts?: number },
    weight?: number,
  ) => Promise<Result>;
  /** Runs a part of a call in the call's time. */
  readonly transactAside: <Result>(
    body: (tx: ClientTransaction<unknown>) => Promise<Result>,
    time: CallTime,
    plan: { readonly attempts: number; readonly beginsWithoutSnapshot?: boolean },
  ) => Promise<Result>;
  /** As `transact`, but the first run has no snapshot if the client has a write id for it. That run has a conflict if it reads. */
  readonly transactWithoutSnapshot: IndexDependencies['transact'];
  /** A reader of a new snapshot, whose versions are kept while it is used. It tells `outerRead` what it reads. */
  readonly snapshotReader: (options: Options, first?: FirstScan, outerRead?: OuterRead) => Promise<PairReader>;
  readonly indexes: IndexMaintainer;
}
