export type { DiscoveredInstance } from './client/discovered-instance.ts';
export {
  type AppRegistration,
  createDiscoveryClient,
  type DiscoveryClient,
  type DiscoveryClientOptions,
} from './client/discovery-client.ts';
export type { KeptAppInstance } from './client/kept-app-instance.ts';
export {
  type InstanceChange,
  type RegistryNode,
  RegistryOperator,
  type RegistryOperatorOptions,
} from './client/registry-operator.ts';
export { type WeighedInstance, type ZoneSchedule, zoneShares } from './client/zone-weights.ts';
export { type Durations, scaledDurations, standardDurations } from './durations.ts';
export {
  discoveryAppid,
  type Instance,
  type InstanceId,
  type InstanceStatus,
  instanceStatus,
  type StatusOverride,
} from './instance.ts';
export { type DiscoveryNodeConfig, defaultDiscoveryNodeConfig } from './node/config.ts';
export {
  DiscoveryNode,
  type DiscoveryNodeOptions,
  type DiscoveryNodeStatus,
  type GuardStatus,
} from './node/discovery-node.ts';
export type { PeerAnswer, PeerCall, PeerNetwork } from './peer/peer-network.ts';
export { DiscoveryServer, type DiscoveryServerOptions, type OtherRequests } from './server/discovery-server.ts';
export { openSite } from './server/open-site.ts';
export { PeerClient } from './server/peer-client.ts';
export type { SiteOptions } from './server/site.ts';
