// What every client is made of: how requests find the stores that lead their keys' regions.
import type { Runtime } from '@flotilla/runtime';
import type { SchedulerClient } from '@flotilla/scheduler-client';
import type { Admission } from './admission/admission.ts';
import type { RawClientConfig } from './config.ts';
import { GrpcStoreChannels } from './grpc-store-channels.ts';
import type { LocalStore } from './local-store.ts';
import { RegionCaller } from './region-call.ts';
import { RegionDirectory } from './region-directory.ts';
import type { StoreChannels } from './store-channels.ts';

export type { Admission, CallKind } from './admission/admission.ts';
export type { AdmittedCall } from './admission/admitted-call.ts';
export { weightOf, weightOfRange } from './admission/call-weight.ts';
export type { AdmissionErrors } from './admission/wait-queue.ts';
export type { CachedRegion } from './region-cache.ts';
export type { RegionAnswer, RegionCallOptions, RegionRequest, RegionResponse } from './region-request.ts';
export { RegionCaller, RegionDirectory };

/** How a client of any kind reaches its cluster. */
export interface ClusterReach {
  /** Finds regions and stores. The caller closes it. */
  readonly schedulerClient: SchedulerClient;
  readonly runtime: Runtime;
  /** A store of this process: what it leads is read and written there without a connection. */
  readonly localStore?: LocalStore | undefined;
  /** How stores are reached: over the network unless given. Closed with the client. */
  readonly channels?: StoreChannels | undefined;
  /** Routes that are shared with other clients; they stand for `localStore` and `channels`. The caller closes them. */
  readonly routes?: Routes | undefined;
  /** Hears of each call that has to wait for the client's earlier calls. */
  readonly onCallWaits?: (() => void) | undefined;
}

/** The dependencies of routing. */
export interface RoutingOptions extends ClusterReach {
  readonly config: RawClientConfig;
}

/** The cached regions of a cluster and the connections to its stores, which any number of clients may share. */
export interface Routes {
  readonly directory: RegionDirectory;
  readonly channels: StoreChannels;
  readonly localStore: LocalStore | undefined;
  /** Those of the clients that are open. */
  readonly admissions?: Set<Admission> | undefined;
  /** Ends the connections. */
  close(): void;
}

/** One client's way to the regions: its own caller, with its own limits, over routes. */
export interface Routing {
  readonly caller: RegionCaller;
  readonly directory: RegionDirectory;
  readonly channels: StoreChannels;
  /** Rejects the calls under way, and closes the routes unless they are shared. */
  close(): void;
}

/** Creates channels for requests that concern a single store. The caller closes them. */
export function createStoreChannels(options: Omit<RoutingOptions, 'channels' | 'routes'>): StoreChannels {
  const { config, localStore, runtime, schedulerClient } = options;
  return new GrpcStoreChannels(schedulerClient, config, runtime, localStore);
}

/** Creates routes, which connect to a store when it is first asked. The caller closes them. */
export function createRoutes(options: Omit<RoutingOptions, 'routes'>): Routes {
  const directory = new RegionDirectory(options.schedulerClient, options.config, options.runtime);
  const channels = options.channels ?? createStoreChannels(options);
  return {
    directory,
    channels,
    localStore: options.localStore,
    admissions: new Set(),
    close() {
      directory.close();
      channels.close();
    },
  };
}

/**
 * Asks for the first regions and for the addresses of all stores at once, in the background. A client's first call would ask for them one
 * after another. What fails here is asked for again when it is needed.
 */
export function prepareRoutes({ channels, directory }: Routes, schedulerClient: SchedulerClient): void {
  channels.expect?.(schedulerClient.getAllStores());
  directory.locate(new Uint8Array(0), new AbortController().signal).catch(() => {});
}

/** Opens a way to the regions of the cluster that `schedulerClient` knows. */
export function createRouting(options: RoutingOptions): Routing {
  const { config, onCallWaits, routes = createRoutes(options), runtime } = options;
  const { channels, directory, localStore } = routes;
  const caller = new RegionCaller({ directory, channels, config, runtime, localStore, onCallWaits });
  routes.admissions?.add(caller.admission);
  return {
    caller,
    directory,
    channels,
    close() {
      caller.close();
      routes.admissions?.delete(caller.admission);
      if (routes !== options.routes) routes.close();
    },
  };
}
