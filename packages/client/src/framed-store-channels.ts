import type { Runtime } from '@flotilla/runtime';
import type { SchedulerClient } from '@flotilla/scheduler-client';
import { type RawClientConfig, resolveRawClientConfig } from './config.ts';
import { GrpcStoreChannels } from './grpc-store-channels.ts';

/** The dependencies of `FramedStoreChannels`. */
export interface FramedStoreChannelsOptions {
  /** Finds stores. The caller closes it. */
  readonly schedulerClient: Pick<SchedulerClient, 'clusterId' | 'getStore'>;
  readonly runtime: Runtime;
  readonly config?: Partial<RawClientConfig> | undefined;
}

/**
 * The way to stores for programs that end soon: single requests go over frames, since gRPC takes more time to load than such a program needs
 * for all of them. Streams, and a store that cannot be asked over frames, are left to gRPC.
 */
export class FramedStoreChannels extends GrpcStoreChannels {
  constructor({ config, runtime, schedulerClient }: FramedStoreChannelsOptions) {
    super(schedulerClient, resolveRawClientConfig(config), runtime, undefined, true);
  }
}
