import type { Runtime } from '@flotilla/runtime';
import type { TimestampSource } from '../timestamp-source.ts';
import type { TransactionConfig } from './config.ts';
import type { HeartBeats } from './heart-beats.ts';
import type { LockResolver } from './lock-resolver.ts';
import type { RegionRequests } from './region-requests.ts';
import type { SecondaryCommits } from './secondary-commits.ts';

/** A reader of a snapshot; it has no version once it has finished reading. */
export interface Reader {
  readonly snapshotVersion: bigint | undefined;
}

/** The parts of a client that its transactions share. */
export interface ClientParts {
  readonly requests: RegionRequests;
  readonly timestamps: TimestampSource;
  readonly resolver: LockResolver;
  readonly secondaries: SecondaryCommits;
  readonly heartBeats: HeartBeats;
  readonly config: TransactionConfig;
  /** How long a store may be asked to wait before it answers. */
  readonly maxWaitMs: number;
  readonly runtime: Runtime;
  /** Whether a transaction, by its start timestamp, is one of this client that has not ended. */
  readonly isOwn: (start: bigint) => boolean;
  /** Resolves once all stores are known to serve collections; `undefined` if that is known already. */
  readonly requireCollections: (signal?: AbortSignal) => Promise<void> | undefined;
  /** A timestamp before which the history is certainly gone. */
  readonly historyStart: () => Promise<bigint>;
  /** Keeps a snapshot's versions from garbage collection while it is used. The returned function tells of each use. */
  readonly followUse: (version: bigint) => () => void;
  /** Whether `close` was called. */
  readonly isClosed: () => boolean;
  /** Called for each transaction that reads nothing any more. */
  readonly onEnd: (transaction: Reader) => void;
  /** Runs work in the background. If the work fails, other clients complete it. */
  readonly inBackground: (work: () => Promise<unknown>) => void;
}
