export type { ArchiveGlance, Finding, Glance, Health, StoreGlance, ToleranceGlance, Traffic } from './api/glance.ts';
export {
  type Playground,
  type PlaygroundAction,
  type PlaygroundAnswer,
  type PlaygroundEvent,
  type PlaygroundNews,
  type PlaygroundNode,
  type PlaygroundOrder,
  type PlaygroundRequest,
  type PlaygroundWorkload,
  playgroundActions,
  type WorkloadOrder,
  type WorkloadRequest,
} from './api/playground.ts';
export type { Decisions, OperatorView } from './api/regions.ts';
export type { ConsoleCluster } from './cluster/cluster-access.ts';
export { type Console, type ConsoleOptions, createConsole } from './console.ts';
export { copyHistories, type HistoryCopierOptions } from './history/history-copier.ts';
export { type RememberedStore, StoreHistory, type StoreHistoryOptions } from './history/store-history.ts';
export type { PlaygroundAccess } from './http/playground-route.ts';
