import { LinkWatcher } from '@flotilla/rpc/client';
import type { Runtime } from '@flotilla/runtime';
import { ClusterAddresses } from './cluster-addresses.ts';

/** A server's links to the other processes of its cluster. */
export interface ServerLinks {
  /** The server's runtime with the links. */
  readonly runtime: Runtime;
  /** Empty at first: the server adds its sources. */
  readonly clusterAddresses: ClusterAddresses;
  close(): Promise<void>;
}

/** Gives all connections of a server one set of links, whose relays are the other processes of the cluster. */
export function watchLinks(runtime: Runtime): ServerLinks {
  const clusterAddresses = new ClusterAddresses();
  const links = new LinkWatcher({
    relays: () => clusterAddresses.all,
    ownAddress: () => clusterAddresses.own,
    runtime,
    timers: runtime.timers,
  });
  return { runtime: { ...runtime, links }, clusterAddresses, close: async () => links.close() };
}
