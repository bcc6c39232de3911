// What clients of other protocols are made of: how requests find the stores that lead their keys' regions.
import type { Runtime } from '@flotilla/runtime';
import type { SchedulerClient } from '@flotilla/scheduler-client';
import type { RawClientConfig } from './config.ts';
import { GrpcStoreChannels } from './grpc-store-channels.ts';
import type { LocalStore } from './local-store.ts';
import { RegionCaller } from './region-call.ts';
import { RegionDirectory } from './region-directory.ts';
import type { StoreChannels } from './store-channels.ts';

export type { CachedRegion } from './region-cache.ts';
export type { RegionAnswer, RegionRequest } from './region-request.ts';
export { RegionCaller, RegionDirectory };

/** Creates channels for requests that concern a single store. The caller closes them. */
export function createStoreChannels(options: Omit<RoutingOptions, 'channels'>): StoreChannels {
  return new GrpcStoreChannels(options.schedulerClient, options.config, options.runtime, options.localStore);
}

/** The dependencies of routing. */
export interface RoutingOptions {
  /** Finds regions and stores. The caller closes it. */
  readonly schedulerClient: SchedulerClient;
  readonly runtime: Runtime;
  readonly config: RawClientConfig;
  readonly localStore?: LocalStore | undefined;
  /** How stores are reached: over gRPC unless given. Closed with the routing. */
  readonly channels?: StoreChannels | undefined;
}

/** Routes requests to the regions of a cluster. */
export interface Routing {
  readonly caller: RegionCaller;
  readonly directory: RegionDirectory;
  /** Ends the connections; what is under way rejects. */
  close(): void;
}

/** Opens a way to the regions of the cluster that `schedulerClient` knows. */
export function createRouting(options: RoutingOptions): Routing {
  const { config, localStore, runtime, schedulerClient } = options;
  const directory = new RegionDirectory(schedulerClient, config, runtime);
  const channels = options.channels ?? new GrpcStoreChannels(schedulerClient, config, runtime, localStore);
  const commandsTo = channels instanceof GrpcStoreChannels ? channels.commandsTo.bind(channels) : undefined;
  const caller = new RegionCaller({ directory, channels, commandsTo, config, runtime, localStore });
  return {
    caller,
    directory,
    close() {
      caller.close();
      directory.close();
      channels.close();
    },
  };
}
