// The parts that another service registry shares with this one: its interface, its watches, and the balancing of gRPC channels.
export {
  CancelledError,
  ClosedError,
  ConflictError,
  ConnectionError,
  CoordinationError,
  optionCheck,
  ValidationError,
} from './coordination-error.ts';
export { createMemberPicker, LoadBalanceStrategy } from './registry/balancer/balancing-strategy.ts';
export type { Member, MemberPicker } from './registry/balancer/member.ts';
export type { ServiceChannel } from './registry/balancer/service-channel.ts';
export { ServiceChannels } from './registry/balancer/service-channels.ts';
export { WeightedPicker } from './registry/balancer/weighted-picker.ts';
export type { InstanceFeed, InstanceFeeds } from './registry/instance-feed.ts';
export { checkOptionsOf as checkRegistryOptionsOf } from './registry/registry-checks.ts';
export type {
  ConnectionOptions,
  DiscoverOptions,
  RegistryCallOptions,
  ServiceWatchOptions,
} from './registry/registry-options.ts';
export type { KeptInstance, ServiceDirectory } from './registry/service-directory.ts';
export {
  HealthStatus,
  isServing,
  matchesQuery,
  type ServiceInfo,
  type ServiceList,
  type ServiceQuery,
  type ServiceRegistration,
} from './registry/service-info.ts';
export { FeedWatch, type ServiceWatch } from './registry/service-watch.ts';
