import type { CloseWaits, Runtime } from '@flotilla/runtime';
import type { ClusterVersionTracker } from '@flotilla/scheduler-client';
import type { TransactionConfig } from '../input/config.ts';
import type { NearbyReplicas } from '../nearby/nearby-replicas.ts';
import type { BytePair } from '../table/byte-pair.ts';
import type { KeyTable } from '../table/key-table.ts';
import type { CallTime } from '../time/call-time.ts';
import type { LeaderTimestamps } from '../time/leader-timestamps.ts';
import type { TimestampSource } from '../time/timestamp-source.ts';
import type { HeartBeats } from './heart-beats.ts';
import type { LockResolver } from './lock-resolver.ts';
import type { RegionRequests } from './region-requests.ts';
import type { SecondaryCommits } from './secondary-commits.ts';
import type { SnapshotUse, Versioned } from './snapshot-use.ts';

/** The schema version that a transaction keeps for each of its entries, by their `keyText`. */
export type KeptSchemaVersions = ReadonlyMap<string, bigint>;

/** The writes of a transaction. */
export type OwnWrites = Pick<KeyTable, 'checkRoom' | 'set' | 'writeOf' | 'writes'>;

/** The states that a transaction assumes in the place of reading them. See `preconditions.ts`. */
export interface AssumedStates {
  /**
   * `pair` is `undefined` for an absent key. A pair is known by its commit timestamp, and without one by its value, which is not empty.
   * `name` is the key's `keyText`, if the caller has that.
   */
  add(key: Uint8Array, pair: BytePair | undefined, name?: string): void;
  /** What is assumed of the key with this `keyText`. */
  get(name: string): { readonly pair: BytePair | undefined } | undefined;
}

/** How a commit learns the states that its writes replace. */
export interface CommitBasis {
  readonly reader: {
    getPair(key: Uint8Array, time: CallTime): Promise<BytePair | undefined>;
    /** Where this is missing, `getPair` is called for each key. */
    getPairs?(keys: readonly Uint8Array[], timeOfPart: () => CallTime): Promise<(BytePair | undefined)[]>;
  };
  /** Takes what is assumed in the place of a read; `undefined` where everything has to be read. */
  readonly preconditions: AssumedStates | undefined;
  /** Whether the transaction may have found an entry that `foundEntry` lacks. */
  readonly mayHaveFound?: ((key: Uint8Array) => boolean) | undefined;
  /** An entry as the snapshot has it, by its `keyText`, if the transaction has read the entry and still has it. */
  readonly foundEntry?: ((name: string) => BytePair | undefined) | undefined;
}

/** What a commit needs to keep the indexes of collections true. */
export interface IndexUpkeep {
  /** Adds the rows of indexes to a transaction's writes; `undefined` if none of its collections is known to have an index. */
  addRows(writes: OwnWrites, basis: () => CommitBasis, time: CallTime): Promise<KeptSchemaVersions> | undefined;
  /** The schema version with which a leader writes the rows of a patched entry; 0 without indexes, and `undefined` if the client has to. */
  versionForPatch?(key: Uint8Array, writes: OwnWrites): bigint | undefined;
  /** Reads the indexes for whose sake a store has refused a write. Resolves with false for any other failure, which it may take note of. */
  learnFrom(error: unknown, time: CallTime): Promise<boolean>;
}

/** A reader of a snapshot; it has no version once it has finished reading. */
export interface Reader {
  readonly snapshotVersion: bigint | undefined;
}

/** What the transactions of one client share. */
export interface ClientDependencies {
  readonly requests: RegionRequests;
  readonly timestamps: TimestampSource;
  readonly leaderTimestamps: LeaderTimestamps;
  readonly resolver: LockResolver;
  readonly secondaries: SecondaryCommits;
  readonly nearby: NearbyReplicas;
  readonly indexes: IndexUpkeep;
  readonly heartBeats: HeartBeats;
  readonly config: TransactionConfig;
  /** How long a store may be asked to wait before it answers. */
  readonly maxWaitMs: number;
  readonly runtime: Runtime;
  /** Whether a transaction, by its start timestamp, is one of this client that has not ended. */
  readonly isOwn: (start: bigint) => boolean;
  /** See `LocalStore.isOfDeadProcess`. */
  readonly isOfDeadProcess?: ((timestamp: bigint) => boolean) | undefined;
  readonly clusterVersion: ClusterVersionTracker;
  /** A timestamp before which the history is certainly gone. */
  readonly historyStart: () => Promise<bigint>;
  /** Keeps a snapshot's versions from garbage collection while it is used. */
  readonly followUse: (snapshot: Versioned) => SnapshotUse;
  /** Whether `close` was called. */
  readonly isClosed: () => boolean;
  /** Limits the wait of a rollback by hand. */
  readonly closeWaits?: CloseWaits | undefined;
  /** Called for each transaction that reads nothing any more. */
  readonly onEnd: (transaction: Reader) => void;
  /** Runs work in the background. If the work fails, other clients complete it. */
  readonly inBackground: (work: () => Promise<unknown>) => void;
}
