import type { CloseOptions, Milliseconds } from '@flotilla/runtime';
import type { LoadBalanceStrategy } from './balancer/balancing-strategy.ts';
import type { ServiceChannel } from './balancer/service-channel.ts';
import type { HealthCheck } from './health-check.ts';
import type { HealthMonitor, HealthReport } from './health-monitor.ts';
import type { Registration, RegistrationConflict } from './registration.ts';
import type {
  ChooseOptions,
  ConnectionOptions,
  DiscoverOptions,
  RegistryCallOptions,
  ServiceWatchOptions,
} from './registry-options.ts';
import type { ServiceDirectory } from './service-directory.ts';
import type { HealthStatus, ServiceInfo, ServiceList, ServiceRegistration } from './service-info.ts';
import type { ServiceWatch } from './service-watch.ts';

/** How an instance is registered. */
export interface RegisterOptions extends RegistryCallOptions {
  /** The policy when another process has registered the same instance: `takeOver` unless given. */
  readonly onConflict?: RegistrationConflict | undefined;
  /** How this process checks the instance's health. Unless given: by a connection with `enableHealthCheck`, and otherwise `none`. */
  readonly check?: HealthCheck | 'none' | undefined;
  /** The longest that the instance stays listed after its process has died, at least 1; the ttl of the registry unless given. */
  readonly ttlMs?: Milliseconds | undefined;
}

/** How a service's instances are checked. */
export interface MonitorOptions {
  readonly check: HealthCheck;
  readonly report: HealthReport;
}

/**
 * Services and their instances, on leases: an instance is listed for as long as its process lives, and `ttlMs` longer.
 *
 * Every method rejects with a `CoordinationError`.
 */
export interface ServiceRegistry extends ServiceDirectory {
  /**
   * Registers an instance and keeps it registered until it is closed. The signal gives up registering, and means nothing once this has
   * resolved.
   *
   * If two processes register the same instance, the last one owns it: a process that was restarted does not wait for its old lease. The
   * process that had it before learns of it, and registers no more.
   *
   * @throws {RegisteredElsewhereError} with code `conflict` when `onConflict` is `refuse` and another process has it.
   */
  register(registration: ServiceRegistration, options?: RegisterOptions): Promise<Registration>;
  /** Takes an instance out, whoever registered it; that process does not register it again. Returns whether it was there. */
  deregister(name: string, instanceId: string, options?: RegistryCallOptions): Promise<boolean>;
  /**
   * Sets an instance's health and leaves its lease as it is. `maintenance` outlasts health checks and the instance's restarts, until
   * `updateHealth` sets another health, which it may also do while the instance is not registered.
   *
   * @throws {NotRegisteredError} with code `conflict`.
   */
  updateHealth(name: string, instanceId: string, health: HealthStatus, options?: RegistryCallOptions): Promise<void>;
  /**
   * Says whether an instance takes new requests.
   *
   * @throws {NotRegisteredError} with code `conflict`.
   */
  setDraining(name: string, instanceId: string, isDraining: boolean, options?: RegistryCallOptions): Promise<void>;
  /**
   * The instances of a service, with all that was written before the call. Where the backend cannot be asked it is the last
   * list that was known, which says so by `isStale`.
   *
   * @throws {ConnectionError} with code `connection` when nothing is known yet.
   */
  discover(name: string, options?: DiscoverOptions): Promise<ServiceList>;
  /**
   * The instance to call next, balanced as by a channel; undefined when the service has none. It chooses from a list that a watch
   * keeps up to date, and asks the backend only when that has no instance. While the backend is away, the last list counts.
   *
   * @throws {ConnectionError} with code `connection` when nothing is known yet.
   */
  choose(name: string, options?: ChooseOptions): Promise<ServiceInfo | undefined>;
  /** One instance, whatever its health; undefined when it is not registered. */
  get(name: string, instanceId: string, options?: RegistryCallOptions): Promise<ServiceInfo | undefined>;
  /**
   * When an instance's lease was last renewed, by the backend's account; undefined when it is not registered. Renewals do not
   * write to its record.
   */
  lastHeartbeatOf(name: string, instanceId: string, options?: RegistryCallOptions): Promise<Date | undefined>;
  /** Full lists of a service, one for each change that the reader has time for. */
  watch(name: string, options?: ServiceWatchOptions): ServiceWatch;
  /** The names of all services that have an instance, in order. */
  names(options?: RegistryCallOptions): Promise<readonly string[]>;
  /** Checks all instances of a service from here. */
  monitor(name: string, options: MonitorOptions): HealthMonitor;
  /** A gRPC channel that follows the service. Resolves at once: calls wait for the first list. */
  getConnection(name: string, strategy: LoadBalanceStrategy, options?: ConnectionOptions): Promise<ServiceChannel>;
  /** Deregisters the instances that were registered here, and ends watches, monitors and channels. The backend stays open. */
  close(options?: CloseOptions): Promise<void>;
}
