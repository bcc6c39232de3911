import type { LatencySummary, StoreMetricsSnapshot } from '@flotilla/raftstore';
import { snakeCase } from './scraped-metrics.ts';

type FieldOf<Kind> = {
  [Field in keyof StoreMetricsSnapshot]-?: NonNullable<StoreMetricsSnapshot[Field]> extends Kind ? Field : never;
}[keyof StoreMetricsSnapshot];

type NumberField = FieldOf<number>;
type GaugeField =
  | `${'raft' | 'store' | 'apply' | 'scheduler'}MailboxLength`
  | `snapshots${'Sending' | 'Receiving' | 'Applying'}`
  | 'claimedRanges'
  | 'diskFull'
  | 'diskSick'
  | 'cpuStarved'
  | `damaged${'Ranges' | 'Replicas'}`
  | 'deletedBytes'
  | 'pendingLogBytes'
  | 'applyQueueBytes'
  | 'compactionDebtBytes'
  | 'levelZeroTables'
  | 'writeLimitBytesPerSecond'
  | 'pacedWriteBytes'
  | 'hibernatingPeers';
/** Fields that are reported separately, by region or by worker. */
type ToldElsewhere = 'peers' | 'leaders' | 'regionTasksPending';
/** A new field of the store's stats has to be described here. */
type CounterField = Exclude<NumberField, GaugeField | ToldElsewhere>;

/** A stat of a store: its field, its name in Prometheus and in `flotilla status --json`, and what it means. */
export interface StoreStat<Field> {
  readonly field: Field;
  readonly name: string;
  readonly help: string;
}

/** The store's counters, which only grow. */
export const storeCounters: readonly StoreStat<CounterField>[] = stats<CounterField>({
  proposals: 'Commands that were proposed.',
  refusedProposals: 'Commands that were refused before they reached the log.',
  reads: 'Read commands.',
  soleReplicaReads: 'Reads that the only replica of a region answered at once.',
  valueCacheHits: 'Reads of the kv database that its value cache answered.',
  raftMessagesReceived: 'Raft messages from other stores.',
  raftMessagesSent: 'Raft messages to other stores.',
  raftMessagesDropped: 'Raft messages that no queue had room for.',
  snapshotsSent: 'Snapshots sent to other stores.',
  snapshotSendRetries: 'Transfers of snapshots that were tried again, with the same files.',
  snapshotsApplied: 'Snapshots taken in.',
  snapshotsDamaged: 'Received snapshots that were damaged; others were asked for.',
  snapshotBytesSent: 'Bytes of snapshots sent.',
  snapshotBytesReceived: 'Bytes of snapshots received.',
  replicasRebuilt: 'Damaged replicas that were rebuilt from a healthy one.',
  scrubbedBytes: 'Bytes of tables that the scrub has verified.',
  scrubPasses: 'Times that the scrub has verified every table.',
  logCompactions: 'Compactions of a raft log.',
  reclaimedBytes: 'Bytes that compactions of deleted ranges have given back to the file system.',
  reclaimCompactions: 'Slices of the kv database that were compacted to give space back.',
  kvWrittenBytes: 'Bytes of the keys and values that were written to the kv database.',
  kvFlushedBytes: 'Bytes of the tables that write buffers of the kv database have become.',
  kvRewrittenBytes: 'Bytes of the tables that compactions of the kv database have written.',
  kvEarlyFlushes: 'Times that the write buffer of the kv database was flushed before it was full.',
  logBytes: 'Bytes written to raft logs.',
  logAppends: 'Appends of peers that synced writes held together.',
  appliedOperations: 'Operations applied to the data.',
  peerTicks: 'Ticks of single peers.',
  splits: 'Splits of regions that this store led.',
  campaigns: 'Times that peers began to ask for votes because they missed a leader.',
  electionsWon: 'Elections won by peers of this store.',
  pacedWrites: 'Write commands that had to wait because compactions lag behind, here or on a follower.',
  diskSicknesses: 'Times that the store has handed over what it led because its disk hung or was slow.',
  cpuStarvations: 'Times that the store has handed over what it led because it was starved of CPU time.',
  slowWrites: 'Writes to a database that took too long.',
  consistencyChecks: 'Hashes of regions that were computed.',
  consistencyChecksSkipped: 'Hashes left out because too much was being hashed, or their region was written too fast.',
  inconsistencies: "Hashes that were not those of the region's majority or, without a majority, of its leader.",
  undecidedComparisons: 'Comparisons in which replicas differed and no majority said which is right.',
});

/** The store's gauges, which go up and down. */
export const storeGauges: readonly StoreStat<GaugeField>[] = stats<GaugeField>({
  raftMailboxLength: 'Messages that wait for the raft worker.',
  storeMailboxLength: 'Messages that wait for the store worker.',
  applyMailboxLength: 'Messages that wait for the apply worker.',
  schedulerMailboxLength: 'Messages that wait for the scheduler worker.',
  pendingLogBytes: 'Bytes gathered behind the write of the raft database that is under way.',
  hibernatingPeers: 'Peers of regions that hibernate.',
  applyQueueBytes: 'Bytes of committed entries that wait to be applied.',
  compactionDebtBytes: 'Estimated bytes that compactions have to read until level 0 of the kv database is emptied.',
  levelZeroTables: 'Tables in level 0 of the kv database; LevelDB stops all writes at 12.',
  writeLimitBytesPerSecond: 'Bytes a second that flow control lets the kv database take; 0 while there is no limit.',
  pacedWriteBytes: 'Bytes of the writes that flow control holds back now.',
  damagedRanges: 'Key ranges that are damaged on this store and have not been repaired.',
  damagedReplicas: 'Replicas with damaged data, those that are being rebuilt included.',
  cpuStarved: "1 while the store's process gets far less CPU time than those of other stores.",
  diskSick: "1 while the store's disk hangs, or is far slower than those of other stores.",
  diskFull: '1 while the store refuses puts because its disk has no room.',
  deletedBytes: 'An estimate of the bytes that were deleted, and whose range has not been compacted for it yet.',
  snapshotsSending: 'Snapshots being sent.',
  snapshotsReceiving: 'Snapshots being received.',
  snapshotsApplying: 'Snapshots being taken in.',
  claimedRanges: 'Key ranges reserved for a snapshot, or until the data of a removed replica can be deleted.',
});

/** The stages that commands go through, and what they are made of. */
export const storeLatencies: readonly StoreStat<FieldOf<LatencySummary>>[] = stats<FieldOf<LatencySummary>>({
  propose: "From a command's arrival at the store to its being taken from the mailbox.",
  append: 'From an append to the beginning of the write that holds it.',
  logWrite: 'Synced writes of the raft database.',
  commit: 'From the proposal of a command to its commit.',
  apply: 'From the commit of entries to their being applied and written.',
  applyWrite: 'Writes of the kv database.',
  proposeToApply: "From a command's arrival at its peer to its answer.",
  readLatency: "From a read's arrival at its peer to its answer.",
});

function stats<Field extends string>(helps: Readonly<Record<Field, string>>): readonly StoreStat<Field>[] {
  return (Object.entries(helps) as [Field, string][]).map(([field, help]) => {
    // A latency is told in seconds by its unit, not by its name.
    return { field, name: snakeCase(field.replace(/Latency$/, '')), help };
  });
}
