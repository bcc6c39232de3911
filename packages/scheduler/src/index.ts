export { type Ancestry, joinAncestries, noAncestry, timestampAfterLoss } from './ancestry.ts';
export { spreadHot, type TrafficKind } from './balance/hot-region.ts';
export { type LoadSummary, summarizeLoad } from './balance/hot-spots.ts';
export type { RegionScatterer } from './balance/scatterer.ts';
export type { Scheduler } from './balance/scheduler.ts';
export {
  createScheduler,
  defaultSchedulers,
  type SchedulerDefinition,
  type SchedulerType,
  schedulerName,
  schedulerTypes,
} from './balance/scheduler-definition.ts';
export { type Notes, unread } from './checker/notes.ts';
export { checkRegion, type RegionCheckerName, regionCheckers, runChecker } from './checker/region-checkers.ts';
export { foundedAtMs } from './cluster-identity.ts';
export {
  defaultSchedulerConfig,
  resolveSchedulerConfig,
  type SchedulerConfig,
  SchedulerConfigError,
  testSchedulerConfig,
} from './config.ts';
export type { Coordinator, SchedulerRun, SchedulerState } from './coordinator/coordinator.ts';
export { type Consideration, considerRegion, describePlan, describeRecord } from './coordinator/explanation.ts';
export type { Outlook } from './coordinator/plan-ahead.ts';
export { delayAfter } from './coordinator/schedule-loop.ts';
export { SchedulerDataError, schedulerMarkKey } from './data-layout.ts';
export type { IdAllocator } from './id-allocator.ts';
export { endSchedulerHistory, inspectSchedulerData, type SchedulerDataSummary } from './inspect-data.ts';
export { LocalSchedulerClient } from './local-scheduler-client.ts';
export type { RegionExplanation } from './manual-operators.ts';
export {
  damageWithoutKeys,
  deleteMemberDatabase,
  openMemberDatabase,
  withMemberDatabaseLocked,
} from './member/member-database.ts';
export { nodeMemberName, volunteerEveryMs, wantedMemberCount, wantedMembers } from './member/member-plan.ts';
export { MemberSchedulerClient } from './member/member-scheduler-client.ts';
export type { Invitation } from './member/membership-changes.ts';
export {
  NodeSurvey,
  type NodeSurveyOptions,
  type OwnState,
  type Rival,
  type SurveyAnswer,
} from './member/node-survey.ts';
export { type MemberNetwork, SchedulerMember, type SchedulerMemberOptions } from './member/scheduler-member.ts';
export { type MemberSeat, volunteerOnce } from './member/volunteer.ts';
export type { OperatorController, PushedRequest, SubmitOutcome } from './operator/operator-controller.ts';
export { type OperatorPlan, type Priority, withPeerIds } from './operator/operator-plan.ts';
export type { ScheduledOperator } from './operator/running-operator.ts';
export type { Placement, StatedCluster } from './placement.ts';
export type { PeerSelector, RegionOrder } from './region-order.ts';
export {
  type HeartbeatResult,
  SchedulerCore,
  type SchedulerCoreOptions,
  type SchedulerStatus,
} from './scheduler-core.ts';
export { decodeMarks } from './scheduler-marks.ts';
export type { SchedulingControl } from './scheduling-control.ts';
export {
  defaultPlacementSettings,
  formatSetting,
  type LabelMatch,
  type PlacementSettings,
  parseSetting,
  type SettingEntry,
  type SettingName,
  settingTable,
} from './settings/placement-settings.ts';
export type { NamespaceRange, StoreAttributes } from './settings/store-attributes.ts';
export type { StoreLiveness, StoreView } from './store-registry.ts';
export type { MemberPlaces } from './store-removal.ts';
export { type TimestampOracle, timestampsPerMs } from './timestamp-oracle.ts';
export type {
  ClusterView,
  HeatView,
  Influence,
  LoadView,
  OperatorKind,
  OperatorsUnderWay,
  PlacementStats,
  RegionTraffic,
} from './view/cluster-view.ts';
export type { RegionTable } from './view/region-table.ts';
export type { RegionView } from './view/region-view.ts';
export { expectedScore, isolationScore, isWorthIt, type Load, leaderScore, regionScore } from './view/score.ts';
export { type Bar, barTo, type Duty } from './view/store-eligibility.ts';
