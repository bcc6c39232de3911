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

/** The way to stores for a caller that has no client, and knows no more of the scheduler than where the stores are. */
export class FramedStoreChannels extends GrpcStoreChannels {
  constructor({ config, runtime, schedulerClient }: FramedStoreChannelsOptions) {
    super(schedulerClient, resolveRawClientConfig(config), runtime);
  }
}
