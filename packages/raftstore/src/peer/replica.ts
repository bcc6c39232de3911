import type { metapb, raft_serverpb } from '@flotilla/protocol';
import type { Message, RawNode, ReadLease } from '@flotilla/raft';
import type { Logger } from '@flotilla/runtime';
import type { Idleness } from '../hibernation/idleness.ts';
import type { MachineLeadership } from '../machine/region-machine.ts';
import type { MergeProgress } from '../merge/merge-progress.ts';
import type { RegionStart } from '../merge/region-start.ts';
import type { BoundaryWatch } from '../split/boundary-watch.ts';
import type { SizeEstimate } from '../split/size-estimate.ts';
import type { CommitWatch } from './commit-watch.ts';
import type { JoinedWrites } from './joined-writes.ts';
import type { LeaderContact } from './leader-contact.ts';
import type { LeaderWatch } from './leader-watch.ts';
import type { OutstandingApply } from './outstanding-apply.ts';
import type { PeerContext } from './peer-context.ts';
import type { PeerStorage } from './peer-storage.ts';
import type { ProposalQueue } from './proposal-queue.ts';
import type { ReadQueue } from './read-queue.ts';
import type { RegionFlow } from './region-flow.ts';
import type { SnapshotInstall } from './snapshot-install.ts';
import type { SnapshotSource } from './snapshot-source.ts';
import type { Timetable } from './timetable.ts';

/**
 * One replica of one region, as the modules that act on it see it: one module for each duty, all functions over a `Replica`.
 * `Peer` implements it and hands each message to the module whose business it is.
 *
 * Invariant: what is applied (`AppliedReplica`) is changed by four modules alone: `apply-follow-up`, `split-follow-up`,
 * `merge-follow-up` and `snapshot-installer`.
 */
export interface Replica {
  readonly context: PeerContext;
  readonly logger: Logger;
  readonly regionId: number;
  /** The region as applied here; without peers while its range and members are not known. */
  readonly region: metapb.Region;
  /** This peer, in the role that the region gives it. */
  readonly meta: metapb.Peer;
  readonly isInitialized: boolean;
  readonly isLeader: boolean;
  /** The region's leader, when this peer knows one and where it is. */
  readonly leader: metapb.Peer | undefined;
  /** The leader as others are told of it: none while that leader does not hear this peer, which then serves no better than without one. */
  readonly reportedLeader: metapb.Peer | undefined;
  readonly term: number;
  /** Held once an entry of the leader's own term is applied, and so everything that others had committed before. */
  readonly leadership: MachineLeadership | undefined;
  readonly appliedIndex: number;
  /** The term of the entry applied last since the start; 0 before the first. */
  readonly appliedTerm: number;
  /** The snapshot that is being installed. */
  readonly install: SnapshotInstall | undefined;
  /** The state of the region's merge into its neighbour; `undefined` when no merge is under way. */
  readonly merge: raft_serverpb.MergeState | undefined;
  /** Whether the peer is resuming a snapshot installation that a restart interrupted. The raft core does not know of it. */
  readonly isResuming: boolean;
  /** Whether the peer is to go: then it takes part in nothing any more. */
  readonly isDestroying: boolean;
  /** Whether some of the region's data are damaged on this store. */
  readonly isDamaged: boolean;
  /** The other members whose last message said that their data are damaged. */
  readonly damagedMembers: Set<number>;
  /** The other members whose last message said that they have many committed entries yet to apply, as after a restart. */
  readonly membersBehind: Set<number>;
  readonly node: RawNode;
  readonly storage: PeerStorage;
  readonly proposals: ProposalQueue;
  readonly writes: JoinedWrites;
  readonly reads: ReadQueue;
  /** `undefined` where reads are always confirmed by a round. */
  readonly lease: ReadLease | undefined;
  readonly outstanding: OutstandingApply;
  readonly flow: RegionFlow;
  readonly snapshotSource: SnapshotSource;
  readonly timetable: Timetable;
  readonly leaderWatch: LeaderWatch;
  readonly leaderContact: LeaderContact;
  /** For how long the replica has known no leader; `undefined` while it knows one, and if it has never known one. */
  readonly leaderlessMs: number | undefined;
  readonly commitWatch: CommitWatch;
  readonly sizeEstimate: SizeEstimate;
  readonly boundaries: BoundaryWatch;
  readonly idleness: Idleness;
  readonly mergeProgress: MergeProgress;
  /** Other members that the scheduler has told of, before the region lists them here. */
  readonly introduced: Map<number, metapb.Peer>;
  /** The latest conf_ver in messages received while the region was unknown here. This peer is a member as of that conf_ver. */
  readonly introducedConfVer: number;
  /** The region's first key, according to messages received while the region was unknown here. */
  readonly introducedStart: RegionStart | undefined;
  /** Whether nobody else has a vote: without this replica the region's data are gone. */
  readonly isSoleVoter: boolean;
  /** A member of the region, as it is applied here or as the scheduler told. */
  findPeer(peerId: number): metapb.Peer | undefined;
  /** Remembers members that the scheduler knows and the region does not list here yet. */
  introduce(members: readonly metapb.Peer[]): void;
  /** Remembers, while the region is not known, what a member's message says of its epoch and its first key. */
  noteIntroduction(message: raft_serverpb.RaftMessage): void;
  /** Hands the core a response that was waiting for storage, or sends it to the peer it is for. */
  deliver(message: Message): void;
  /** Sends to another peer of the region; a message to one that nobody knows is dropped. */
  send(message: Message): void;
  /** Queues a log write; while a snapshot is on its way in, it waits for that. */
  append(message: Message): void;
  /** Answers the reads whose index is applied. */
  runReads(): void;
  /** Starts destroying this peer; see `PeerDestruction.destroy`. */
  destroy(reason: string, finalEpoch?: metapb.RegionEpoch): void;
}

/** A replica whose applied state may be changed. */
export interface AppliedReplica extends Replica {
  region: metapb.Region;
  appliedIndex: number;
  appliedTerm: number;
  install: SnapshotInstall | undefined;
  merge: raft_serverpb.MergeState | undefined;
}
