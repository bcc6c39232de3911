// What a region is stands in `@flotilla/region`; programs may go on to import it from here.

export {
  compareKeys,
  epochOf,
  isEpochStale,
  isJoint,
  isSameEpoch,
  isStrictlyWithin,
  type RegionEntry,
  RegionTree,
} from '@flotilla/region';
export {
  emptyFrame,
  type FramedCallOptions,
  FramedCalls,
  type FramedCallsOptions,
  type FramedConnection,
  type FramedConnectionEvents,
  type FramedConnectionOptions,
  type FramedOutcome,
  FrameReader,
  frameHeader,
  openFramedConnection,
  textFrame,
} from '@flotilla/rpc';
export { type BackoffBounds, backoffMs } from '@flotilla/runtime';
export { describeDiskTrouble } from './disk-trouble.ts';
export { describeDownLinks, type StoreLinks } from './down-links.ts';
export { conditionOf, type FurtherFacts, storeConditionOf } from './health/asked-condition.ts';
export { archiveFindings, type BackupCondition, backupConditionOf } from './health/backup-findings.ts';
export type { ClusterCondition, StoreCondition } from './health/cluster-condition.ts';
export { type Health, judgeHealth } from './health/cluster-health.ts';
export { type Finding, type FindingKind, findingText, isProblem } from './health/finding.ts';
export { type RegionTally, tallyRegions } from './health/region-tally.ts';
export { describeCores, describeHotSpot } from './hot-spot.ts';
export { type InProcessScheduler, InProcessSchedulerClient } from './in-process-scheduler-client.ts';
export { leaderTrailers } from './leader-hint.ts';
export {
  ClusterLocations,
  type LocatedProcess,
  type LocationLevel,
  locationLevels,
} from './location/cluster-locations.ts';
export { formatLabels, labelsOfStore, parseLabels, type StoreLabel } from './location/store-labels.ts';
export { memberAddress, memberAddresses } from './member-address.ts';
export type { MockRegion } from './mock/mock-region-table.ts';
export { type HeartbeatOutcome, MockScheduler } from './mock/mock-scheduler.ts';
export { MockSchedulerClient } from './mock/mock-scheduler-client.ts';
export { OperatorQueue } from './mock/operator-queue.ts';
export { OperatorHistory } from './operator/operator-history.ts';
export {
  describeStep,
  fitHeir,
  judgeStep,
  type OperatorStep,
  promotedBy,
  requestOf,
  type StepProgress,
  type StepRequest,
} from './operator/operator-step.ts';
export {
  describeOperator,
  type OperatorKind,
  type OperatorRecord,
  type RegionOperator,
} from './operator/region-operator.ts';
export {
  isLagging,
  isTermStale,
  type RegionCondition,
  type RegionReport,
  reportOf,
  unreportedRegion,
} from './operator/region-report.ts';
export { RegionMirror } from './region-mirror.ts';
export {
  defaultGrpcSchedulerClientConfig,
  type GrpcSchedulerClientConfig,
  GrpcSchedulerClientConfigError,
  resolveGrpcSchedulerClientConfig,
} from './remote/grpc-client-config.ts';
export { GrpcSchedulerClient, type GrpcSchedulerClientOptions } from './remote/grpc-scheduler-client.ts';
export type { HeartbeatCounts } from './remote/heartbeat-stream.ts';
export {
  type ClusterAt,
  clusterIdsAt,
  clustersAt,
  describeLostMajority,
  findLostMajority,
  findSurvivors,
  type LostMajority,
  type Survivors,
} from './remote/lost-majority.ts';
export {
  type ExplainedThing,
  type MemberFields,
  OperatorClient,
  type OperatorClientOptions,
  type OrderFields,
  type SchedulerChangeFields,
  type StoreChangeFields,
} from './remote/operator-client.ts';
export { isUnimplemented } from './remote/unimplemented.ts';
export type {
  BootstrapOutcome,
  RegionWithLeader,
  RosterFields,
  SchedulerClient,
  SchedulerWorkerStats,
} from './scheduler-client.ts';
export {
  isSchedulerError,
  NotLeadingError,
  refuseIfAborted,
  SchedulerError,
  type SchedulerErrorCode,
} from './scheduler-error.ts';
export { withReportThread } from './scheduler-thread/report-thread.ts';
export {
  type SchedulerThread,
  type SchedulerThreadEvents,
  type SpawnSchedulerThread,
  spawnSchedulerThread,
} from './scheduler-thread/spawn.ts';
export type { SchedulerThreadConfig } from './scheduler-thread/thread-config.ts';
export {
  ThreadSchedulerClient,
  type ThreadSchedulerClientOptions,
} from './scheduler-thread/thread-scheduler-client.ts';
export { checkSplitCount, checkSplitParts, maxSplitCount, splitAnswer } from './split-exchange.ts';
export { followLineage, lineageNumbersPerMs, registeredLineage } from './store-lineage.ts';
export { mergeStore, refuseTombstone } from './store-record.ts';
export { type TimestampCalls, timestampCallsOf } from './timestamp-calls.ts';
export { gatherToleranceFacts, type ToleranceSources } from './tolerance/gather-facts.ts';
export type { LocationTolerance } from './tolerance/location-tolerance.ts';
export { type AskedStore, type ClusterNode, nameOfNode, type ToleranceFacts } from './tolerance/raft-groups.ts';
export { lossesSurvivedBy, mostReplicas } from './tolerance/replica-count.ts';
export { judgeTolerance, type Tolerance } from './tolerance/tolerance.ts';
export {
  binaryVersionOf,
  type ClusterFeature,
  clusterVersionOf,
  currentVersion,
  directoryFormatOf,
  firstVersionOf,
  oldestVersion,
  reachableVersionOf,
  readyVersionOf,
  releaseOf,
  type VersionFields,
  versionFieldsOf,
} from './version/cluster-version.ts';
export { ClusterVersionTracker } from './version/cluster-version-tracker.ts';
export {
  featureRefusal,
  type LaggingStores,
  laggingStores,
  olderClientRefusal,
  refuseOlderCluster,
  UnsupportedFeatureError,
  versionRefusal,
} from './version/lagging-stores.ts';
export {
  checkStoreVersion,
  olderStoreRefusal,
  withLaterVersions,
  withSupportedVersions,
} from './version/recorded-version.ts';
export { type VersionStatus, versionBlockersText, versionStatusOf } from './version/version-status.ts';
export { defaultGrownRegionBytes, type WantedSize, wantedSizeOf } from './wanted-size.ts';
