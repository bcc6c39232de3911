import type { TaskWorkerStats } from '@flotilla/actor';
import type { FlowStats } from './flow/flow-control.ts';
import { LatencyHistogram, type LatencySummary } from './latency-histogram.ts';

/** Stats of one store since it was opened; plain data, for whoever publishes them. */
export interface StoreMetricsSnapshot extends Partial<FlowStats> {
  readonly proposals: number;
  readonly refusedProposals: number;
  readonly reads: number;
  /** Reads that a region's only replica answered at once. */
  readonly soleReplicaReads?: number;
  /** Reads of the kv database that its value cache answered. */
  readonly valueCacheHits?: number;
  readonly raftMessagesReceived: number;
  readonly raftMessagesSent: number;
  /** Raft messages that the transport or a full mailbox did not take; the core sends them again. */
  readonly raftMessagesDropped: number;
  readonly snapshotsSent: number;
  /** Transfers that were tried again, with the same files. */
  readonly snapshotSendRetries: number;
  readonly snapshotsApplied: number;
  /** Received snapshots whose files were damaged before they were taken in; others were asked for. */
  readonly snapshotsDamaged: number;
  /** Bytes of snapshot files that the transport took, and that were stored here. */
  readonly snapshotBytesSent: number;
  readonly snapshotBytesReceived: number;
  readonly logCompactions: number;
  /** Hashes of regions that were computed. */
  readonly consistencyChecks: number;
  /** Hashes left out because too much was being hashed, or their region was written too fast. */
  readonly consistencyChecksSkipped: number;
  /** Hashes that were not those of the region's majority or, without a majority, of its leader. */
  readonly inconsistencies: number;
  /** Comparisons in which a replica here differed from another, and no hash had a majority. */
  readonly undecidedComparisons?: number;
  /** Key ranges of the kv database that are damaged and have not been repaired. */
  readonly damagedRanges?: number;
  /** Replicas with damaged data, those that are being rebuilt included. */
  readonly damagedReplicas?: number;
  /** Damaged replicas that were rebuilt from a snapshot. */
  readonly replicasRebuilt?: number;
  /** Bytes of tables that the scrub has verified, and the times that it has come through all of them. */
  readonly scrubbedBytes?: number;
  readonly scrubPasses?: number;
  /** Splits of regions that this store led. */
  readonly splits: number;
  /** Times that peers of this store began to ask for votes because they missed a leader. */
  readonly campaigns: number;
  /** Elections that they won. */
  readonly electionsWon: number;
  /** Writes that took longer than `slowWriteMs`. */
  readonly slowWrites: number;
  /** From a command's arrival at the store until its peer handles it: the wait in the mailbox. */
  readonly propose: LatencySummary;
  /** From a peer's append to the beginning of the write that holds it. */
  readonly append: LatencySummary;
  /** From the proposal of a command to its commit. */
  readonly commit: LatencySummary;
  /** From the commit of entries to their being applied and written. */
  readonly apply: LatencySummary;
  /** From a command's arrival at its peer to its answer: all of these but the first. */
  readonly proposeToApply: LatencySummary;
  readonly readLatency: LatencySummary;
  /** Synced writes of the raft database: group commits. */
  readonly logWrite: LatencySummary;
  readonly logBytes: number;
  /** Peers' appends that these writes held together; over `logWrite.count` it is the mean size of a group. */
  readonly logAppends: number;
  readonly applyWrite: LatencySummary;
  readonly appliedOperations: number;
  readonly raftMailboxLength: number;
  readonly storeMailboxLength: number;
  readonly applyMailboxLength: number;
  readonly schedulerMailboxLength: number;
  /** Bytes gathered behind the write of the raft database that is under way. */
  readonly pendingLogBytes: number;
  readonly applyQueueBytes: number;
  readonly regionTasksPending: number;
  /** 1 while the store refuses puts because its disk has no room. */
  readonly diskFull: number;
  /** 1 while the disk hangs, or is far slower than those of other stores. */
  readonly diskSick?: number;
  /** Times that the store has found its disk sick and begun to hand over. */
  readonly diskSicknesses?: number;
  /** 1 while the process gets far less CPU time than those of other stores. */
  readonly cpuStarved?: number;
  /** Times that the store has found itself starved and begun to hand over. */
  readonly cpuStarvations?: number;
  /** An estimate of the bytes that were deleted, and whose range has not been compacted for it yet. */
  readonly deletedBytes?: number;
  /** Bytes that compactions of deleted ranges have given back to the file system. */
  readonly reclaimedBytes?: number;
  /** Slices of the kv database that were compacted to give space back. */
  readonly reclaimCompactions?: number;
  /** Bytes of the keys and values that were written to the kv database. */
  readonly kvWrittenBytes?: number;
  /** Bytes of the tables that write buffers of the kv database have become. */
  readonly kvFlushedBytes?: number;
  /** Bytes of the tables that compactions of the kv database have written. */
  readonly kvRewrittenBytes?: number;
  /** Times that the write buffer of the kv database was flushed before it was full. */
  readonly kvEarlyFlushes?: number;
  readonly snapshotsSending: number;
  readonly snapshotsReceiving: number;
  readonly snapshotsApplying: number;
  /** Ranges that are reserved for a snapshot, or until the data of a removed replica can be deleted. */
  readonly claimedRanges?: number;
  readonly peers: number;
  readonly leaders: number;
  /** Peers of regions that hibernate. */
  readonly hibernatingPeers: number;
  /** Ticks of single peers; those that hibernate have none. */
  readonly peerTicks: number;
  /** The workers beside the actors, by name. */
  readonly workers: Readonly<Record<string, TaskWorkerStats>>;
}

/** Counts what a store does. */
export class StoreMetrics {
  proposals = 0;
  refusedProposals = 0;
  raftMessagesReceived = 0;
  raftMessagesSent = 0;
  raftMessagesDropped = 0;
  snapshotsSent = 0;
  snapshotSendRetries = 0;
  snapshotsApplied = 0;
  snapshotsDamaged = 0;
  snapshotBytesSent = 0;
  snapshotBytesReceived = 0;
  logCompactions = 0;
  consistencyChecks = 0;
  consistencyChecksSkipped = 0;
  inconsistencies = 0;
  undecidedComparisons = 0;
  replicasRebuilt = 0;
  splits = 0;
  campaigns = 0;
  electionsWon = 0;
  slowWrites = 0;
  diskSicknesses = 0;
  cpuStarvations = 0;
  soleReplicaReads = 0;
  logBytes = 0;
  logAppends = 0;
  appliedOperations = 0;
  readonly propose: LatencyHistogram = new LatencyHistogram();
  readonly append: LatencyHistogram = new LatencyHistogram();
  readonly commit: LatencyHistogram = new LatencyHistogram();
  readonly apply: LatencyHistogram = new LatencyHistogram();
  readonly #proposeToApply = new LatencyHistogram();
  readonly #read = new LatencyHistogram();
  readonly logWrite = new LatencyHistogram();
  readonly #applyWrite = new LatencyHistogram();

  /** Counts each operation of an entry, since the writes of many clients may share one. */
  proposalApplied(ms: number, operations = 1): void {
    this.#proposeToApply.record(ms, operations);
  }

  readDone(ms: number): void {
    this.#read.record(ms);
  }

  soleReadDone(): void {
    this.soleReplicaReads += 1;
    this.#read.record(0);
  }

  /** Reads and written keys since the store was opened. */
  get operations(): number {
    return this.#read.count + this.appliedOperations;
  }

  logWritten(appends: number, bytes: number, ms: number): void {
    this.logAppends += appends;
    this.logBytes += bytes;
    this.logWrite.record(ms);
  }

  applyWritten(operations: number, ms: number): void {
    this.appliedOperations += operations;
    this.#applyWrite.record(ms);
  }

  /** The counters and times of a {@link StoreMetricsSnapshot}. Its gauges come from the store's other parts. */
  counted() {
    const { append, apply, commit, logWrite, propose, ...counters } = this as StoreMetrics;
    return {
      ...counters,
      reads: this.#read.count,
      propose: propose.summary(),
      append: append.summary(),
      commit: commit.summary(),
      apply: apply.summary(),
      proposeToApply: this.#proposeToApply.summary(),
      readLatency: this.#read.summary(),
      logWrite: logWrite.summary(),
      applyWrite: this.#applyWrite.summary(),
    };
  }
}
