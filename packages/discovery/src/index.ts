export * from './client.ts';
export { type Durations, scaledDurations, standardDurations } from './durations.ts';
export { type DiscoveryNodeConfig, defaultDiscoveryNodeConfig } from './node/config.ts';
export {
  DiscoveryNode,
  type DiscoveryNodeOptions,
  type DiscoveryNodeStatus,
  type GuardStatus,
} from './node/discovery-node.ts';
export { DiscoveryServer, type DiscoveryServerOptions, type OtherRequests } from './server/discovery-server.ts';
export { openSite } from './server/open-site.ts';
export type { SiteOptions } from './server/site.ts';
