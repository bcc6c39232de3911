// A node and what it listens with, for programs that are no client: those start faster without gRPC.
export type { AppSchedule } from './app-schedule.ts';
export type { KeptOverride } from './instance.ts';
export { type DiscoveryNodeConfig, defaultDiscoveryNodeConfig } from './node/config.ts';
export {
  DiscoveryNode,
  type DiscoveryNodeOptions,
  type DiscoveryNodeStatus,
  type GuardStatus,
} from './node/discovery-node.ts';
export type { OverrideStore } from './node/override-keeper.ts';
export type { PeerAnswer, PeerCall, PeerNetwork } from './peer/peer-network.ts';
export { DiscoveryServer, type DiscoveryServerOptions, type OtherRequests } from './server/discovery-server.ts';
export { openSite } from './server/open-site.ts';
export { PeerClient } from './server/peer-client.ts';
export type { SiteOptions } from './server/site.ts';
