import type { CloseOptions } from '@flotilla/runtime';
import type { LoadBalanceStrategy } from './balancer/balancing-strategy.ts';
import type { ServiceChannel } from './balancer/service-channel.ts';
import type {
  ConnectionOptions,
  DiscoverOptions,
  RegistryCallOptions,
  ServiceWatchOptions,
} from './registry-options.ts';
import type { ServiceInfo, ServiceList, ServiceRegistration } from './service-info.ts';
import type { ServiceWatch } from './service-watch.ts';

/** An instance that is kept registered until `close`. */
export interface KeptInstance extends AsyncDisposable {
  readonly info: ServiceInfo;
  /** Whether it is certainly registered now. */
  readonly isRegistered: boolean;
  /** Takes the instance out; idempotent. */
  close(options?: CloseOptions): Promise<void>;
}

/**
 * The interface that the consistent registry of this package and the available one of `@flotilla/discovery` share, so that an application
 * can use either. Every method rejects with a `CoordinationError`.
 */
export interface ServiceDirectory extends AsyncDisposable {
  /** Registers an instance and keeps it registered until it is closed. */
  register(registration: ServiceRegistration, options?: RegistryCallOptions): Promise<KeptInstance>;
  /** The instances of a service; the last list that was known where the registry cannot be asked, which then says `isStale`. */
  discover(name: string, options?: DiscoverOptions): Promise<ServiceList>;
  /** The instance to call next, by weights; undefined when the service has none. */
  choose(name: string, options?: RegistryCallOptions): Promise<ServiceInfo | undefined>;
  /** Full lists of a service, one for each change that the reader has time for. */
  watch(name: string, options?: ServiceWatchOptions): ServiceWatch;
  /** A gRPC channel that follows the service. Resolves at once: calls wait for the first list. */
  getConnection(name: string, strategy: LoadBalanceStrategy, options?: ConnectionOptions): Promise<ServiceChannel>;
  /** Deregisters the instances that were registered here, and ends watches and channels. */
  close(options?: CloseOptions): Promise<void>;
}
