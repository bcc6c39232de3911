import type { Milliseconds } from '@flotilla/runtime';
import type { ChannelCredentials, ChannelOptions } from '@grpc/grpc-js';
import type { ServiceQuery } from './service-info.ts';

/** The options of every call. */
export interface RegistryCallOptions {
  /** Gives the call up. */
  readonly signal?: AbortSignal | undefined;
}

/** The instances to list, and how old the list may be. */
export interface DiscoverOptions extends ServiceQuery, RegistryCallOptions {
  /** Allows an answer from memory if the backend confirmed the list at most this long ago; unless given, the backend is asked. */
  readonly maxAgeMs?: Milliseconds | undefined;
}

/** The instances to choose from, and how. */
export interface ChooseOptions extends ServiceQuery, RegistryCallOptions {
  /** `weighted` unless given, which takes instances without the metadata `weight` in turn; `sticky` with a `stickyKey`. */
  readonly strategy?: 'weighted' | 'roundRobin' | 'random' | 'sticky' | undefined;
  /** Calls with the same key get the same instance, as long as it is there. */
  readonly stickyKey?: string | undefined;
  /** Prefers instances whose metadata `zone` is this one, as long as there is one. */
  readonly zone?: string | undefined;
}

/** The target of a watch. */
export interface ServiceWatchOptions extends ServiceQuery, RegistryCallOptions {}

/** When an instance is left out for a while because its calls fail. Times are in milliseconds. */
export interface OutlierRules {
  /** Calls in a row that have to fail. */
  readonly consecutiveFailures: number;
  /** The first ejection lasts so long; each further one of the same instance that much longer, up to the longest. */
  readonly baseEjectionMs: Milliseconds;
  readonly maxEjectionMs: Milliseconds;
  /** The largest share of the instances that may be ejected at once. */
  readonly maxEjectedShare: number;
}

/** How a service is connected to. */
export interface ConnectionOptions {
  /** Without encryption unless given. */
  readonly credentials?: ChannelCredentials | undefined;
  readonly channelOptions?: ChannelOptions | undefined;
  /** Which instances to call; the healthy ones unless it says otherwise. */
  readonly query?: ServiceQuery | undefined;
  /** Prefers instances whose metadata `zone` is this one, as long as one of them is connected. */
  readonly zone?: string | undefined;
  /** The request header that `sticky` goes by; `x-sticky-key` unless given. */
  readonly stickyHeader?: string | undefined;
  readonly outliers?: Partial<OutlierRules> | undefined;
  /** Closes the channel when it aborts. */
  readonly signal?: AbortSignal | undefined;
}
