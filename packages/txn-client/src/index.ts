export {
  type CallPlans,
  type CallRecord,
  type CallSubject,
  currentCall,
  listedRows,
  observeAs,
  observeMethods,
  oneRow,
  subjectOf,
  type Waiter,
  WaitQueue,
  withinCall,
} from '@flotilla/client';
export { type Admission, weightOf } from '@flotilla/client/routing';
export { admissionErrors, admit } from './client/admit.ts';
export type {
  AssumedStates,
  ClientDependencies,
  CommitBasis,
  IndexUpkeep,
  KeptSchemaVersions,
  OwnWrites,
} from './client/client-dependencies.ts';
export { HeartBeats } from './client/heart-beats.ts';
export { byTransaction, isBadLock, LockResolver, type Locks } from './client/lock-resolver.ts';
export { RegionRequests } from './client/region-requests.ts';
export { hasFeature, requireFeature } from './client/required-feature.ts';
export { type RetryPermit, RetryQueue } from './client/retry-queue.ts';
export { SecondaryCommits } from './client/secondary-commits.ts';
export type { SnapshotUse } from './client/snapshot-use.ts';
export type { Fence, FenceHolder } from './commit/fences.ts';
export { maxPreconditionValueBytes, PreconditionError } from './commit/preconditions.ts';
export { KeyTurn } from './contention/key-turn.ts';
export { yieldTo } from './contention/lock-wait.ts';
export { Reservation, type ReservationOutcome } from './contention/reservation.ts';
export { reservationIn, yieldToReservation } from './contention/reservation-wait.ts';
export { historyStart } from './history/history-start.ts';
export { isRestoring } from './history/restore-mark.ts';
export { SnapshotHold } from './history/snapshot-hold.ts';
export { collectVersions, type GarbageCollectionResult, prepareCollection } from './history/version-collector.ts';
export { type BeginOptions, checkBeginOptions, checkMs, checkSignal, type LockOptions } from './input/begin-options.ts';
export { checkedIterable, type Many } from './input/checked-iterable.ts';
export {
  defaultTransactionConfig,
  resolveTransactionConfig,
  routingConfigOf,
  type TransactionConfig,
  TransactionConfigError,
} from './input/config.ts';
export {
  codecOf,
  type DataCodec,
  type DataInput,
  type DataOf,
  type TransactionEncoding,
  toBytes,
} from './input/data-codec.ts';
export { optionCheck } from './input/option-check.ts';
export {
  IndexMismatchError,
  type SchemaIssue,
  TransactionError,
  type TransactionErrorCode,
  toTransactionError,
} from './input/transaction-error.ts';
export { NearbyReplicas } from './nearby/nearby-replicas.ts';
export { noteBasisOfWrite } from './nearby/seen-answers.ts';
export type { OuterRead } from './read/outer-reads.ts';
export { withinRowLimits } from './read/pushdown-scans.ts';
export { maxReadsUnderWay, type Pair, type ReadView, type ScanOptions, ViewReader } from './read/read-view.ts';
export { type FirstScan, SnapshotReader } from './read/snapshot-reader.ts';
export type { BytePair } from './table/byte-pair.ts';
export type { ByteRange } from './table/byte-range.ts';
export { type BufferedWrite, checkWriteSize, KeyTable, tooManyWrites } from './table/key-table.ts';
export type { KeyPatch } from './table/patched-key.ts';
export { readInParts } from './table/read-in-parts.ts';
export { CallTime } from './time/call-time.ts';
export { LeaderTimestamps, type WriteId } from './time/leader-timestamps.ts';
export { TimestampSource } from './time/timestamp-source.ts';
export { getNearby, goesNearby, NearbyReader } from './transaction/nearby-reader.ts';
export { ClientTransaction } from './transaction/transaction.ts';
export type {
  EntryAccess,
  PairReader,
  ProgramReader,
  Transaction,
  TransactionBody,
  WrittenValue,
} from './transaction/transaction-calls.ts';
export type { Beginning } from './transaction/transaction-run.ts';
