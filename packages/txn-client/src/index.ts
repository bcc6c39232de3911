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
export { admissionErrors, admit } from './admit.ts';
export { type BeginOptions, checkBeginOptions, checkMs, checkSignal, type LockOptions } from './begin-options.ts';
export type { BytePair } from './byte-pair.ts';
export { CallTime } from './call-time.ts';
export { checkedIterable, type Many } from './checked-iterable.ts';
export type {
  AssumedStates,
  ClientDependencies,
  CommitBasis,
  IndexUpkeep,
  KeptSchemaVersions,
  OwnWrites,
} from './client-dependencies.ts';
export {
  defaultTransactionConfig,
  resolveTransactionConfig,
  routingConfigOf,
  type TransactionConfig,
  TransactionConfigError,
} from './config.ts';
export {
  codecOf,
  type DataCodec,
  type DataInput,
  type DataOf,
  type TransactionEncoding,
  toBytes,
} from './data-codec.ts';
export type { Fence, FenceHolder } from './fences.ts';
export { HeartBeats } from './heart-beats.ts';
export { historyStart } from './history-start.ts';
export { type BufferedWrite, checkWriteSize, KeyTable, tooManyWrites } from './key-table.ts';
export { KeyTurn } from './key-turn.ts';
export { LeaderTimestamps, type WriteId } from './leader-timestamps.ts';
export { byTransaction, isBadLock, LockResolver, type Locks } from './lock-resolver.ts';
export { yieldTo } from './lock-wait.ts';
export { NearbyReplicas } from './nearby/nearby-replicas.ts';
export { noteBasisOfWrite } from './nearby/seen-answers.ts';
export { getNearby, goesNearby, NearbyReader } from './nearby-reader.ts';
export { optionCheck } from './option-check.ts';
export type { OuterRead } from './outer-reads.ts';
export type { KeyPatch } from './patched-key.ts';
export { maxPreconditionValueBytes, PreconditionError } from './preconditions.ts';
export { withinRowLimits } from './pushdown-scans.ts';
export type { ByteRange } from './range-scan.ts';
export { readInParts } from './read-in-parts.ts';
export { maxReadsUnderWay, type Pair, type ReadView, type ScanOptions, ViewReader } from './read-view.ts';
export { RegionRequests } from './region-requests.ts';
export { hasFeature, requireFeature } from './required-feature.ts';
export { Reservation, type ReservationOutcome } from './reservation.ts';
export { reservationIn, yieldToReservation } from './reservation-wait.ts';
export { isRestoring } from './restore-mark.ts';
export { type RetryPermit, RetryQueue } from './retry-queue.ts';
export { SecondaryCommits } from './secondary-commits.ts';
export { SnapshotHold } from './snapshot-hold.ts';
export { type FirstScan, SnapshotReader } from './snapshot-reader.ts';
export type { SnapshotUse } from './snapshot-use.ts';
export { TimestampSource } from './timestamp-source.ts';
export { ClientTransaction } from './transaction.ts';
export type {
  EntryAccess,
  PairReader,
  ProgramReader,
  Transaction,
  TransactionBody,
  WrittenValue,
} from './transaction-calls.ts';
export {
  IndexMismatchError,
  type SchemaIssue,
  TransactionError,
  type TransactionErrorCode,
  toTransactionError,
} from './transaction-error.ts';
export type { Beginning } from './transaction-run.ts';
export { collectVersions, type GarbageCollectionResult, prepareCollection } from './version-collector.ts';
