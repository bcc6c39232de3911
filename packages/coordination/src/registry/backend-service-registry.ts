import { type CloseOptions, type Closing, type Runtime, SingleClose } from '@flotilla/runtime';
import { isBackendError } from '../backend/backend-error.ts';
import type { CoordinationBackend } from '../backend/coordination-backend.ts';
import { throwIfCancelled } from '../cancellation.ts';
import { ClosedError, withCoordinationErrors } from '../coordination-error.ts';
import { openSession } from '../session/open-session.ts';
import type { LoadBalanceStrategy } from './balancer/balancing-strategy.ts';
import type { ServiceChannel } from './balancer/service-channel.ts';
import type { ServiceChannels } from './balancer/service-channels.ts';
import { resolveServiceRegistryConfig, type ServiceRegistryConfig } from './config.ts';
import { FeedPool } from './feed-pool.ts';
import type { HealthProber } from './health-check.ts';
import { HealthChecks } from './health-checks.ts';
import type { HealthMonitor } from './health-monitor.ts';
import { checkChoice, InstanceChooser } from './instance-chooser.ts';
import { KeptRegistration, type SessionOpener } from './kept-registration.ts';
import { networkProber } from './network-prober.ts';
import { readPagedRange } from './paged-range.ts';
import { RecordStore } from './record-store.ts';
import type { Registration } from './registration.ts';
import { checkOptionsOf } from './registry-checks.ts';
import { NotRegisteredError } from './registry-error.ts';
import type {
  ChooseOptions,
  ConnectionOptions,
  DiscoverOptions,
  RegistryCallOptions,
  ServiceWatchOptions,
} from './registry-options.ts';
import {
  HealthStatus,
  isSettled,
  type ServiceInfo,
  type ServiceList,
  type ServiceRegistration,
} from './service-info.ts';
import { ServiceLayout } from './service-layout.ts';
import type { MonitorOptions, RegisterOptions, ServiceRegistry } from './service-registry.ts';
import { checkHealth, checkHealthCheck, checkNames, checkRegistration } from './service-validation.ts';
import { FeedWatch, type ServiceWatch } from './service-watch.ts';

/** The dependencies of a service registry. */
export interface ServiceRegistryOptions {
  readonly backend: CoordinationBackend;
  readonly runtime: Runtime;
  readonly config?: Partial<ServiceRegistryConfig> | undefined;
  /** The prober for health checks; the network prober unless given. */
  readonly prober?: HealthProber | undefined;
  /** Opens the sessions that instances are attached to; over the backend unless given. */
  readonly openSession?: SessionOpener | undefined;
}

/**
 * A service registry over a backend, which has to outlive it.
 *
 * @throws {ServiceRegistryConfigError} with code `invalidConfig`.
 */
export function createServiceRegistry(options: ServiceRegistryOptions): ServiceRegistry {
  return new BackendServiceRegistry(options);
}

class BackendServiceRegistry implements ServiceRegistry {
  readonly #backend: CoordinationBackend;
  readonly #runtime: Runtime;
  readonly #config: ServiceRegistryConfig;
  readonly #openSession: SessionOpener;
  readonly #layout: ServiceLayout;
  readonly #store: RecordStore;
  readonly #feeds: FeedPool;
  readonly #checks: HealthChecks;
  #chooser: InstanceChooser | undefined;
  readonly #registrations = new Set<KeptRegistration>();
  readonly #watches = new Set<FeedWatch>();
  readonly #singleClose: SingleClose;
  #channels: Promise<ServiceChannels> | undefined;

  constructor(options: ServiceRegistryOptions) {
    const { backend, runtime, config, prober = networkProber } = options;
    this.#backend = backend;
    this.#runtime = runtime;
    this.#singleClose = new SingleClose(runtime);
    this.#config = resolveServiceRegistryConfig(config);
    this.#openSession =
      options.openSession ?? ((ttlMs, signal, what) => openSession(backend, { ttlMs, runtime, signal, what }));
    this.#layout = new ServiceLayout(this.#config.keyPrefix);
    this.#store = new RecordStore(backend, this.#layout);
    this.#feeds = new FeedPool({ backend, runtime, layout: this.#layout, config: this.#config });
    this.#checks = new HealthChecks({ runtime, config: this.#config, prober });
  }

  async register(registration: ServiceRegistration, given: RegisterOptions = {}): Promise<Registration> {
    const options = checkOptionsOf.register(given);
    const { signal, onConflict = 'takeOver', ttlMs = this.#config.ttlMs } = options;
    const { check = this.#config.enableHealthCheck ? { type: 'tcp' } : 'none' } = options;
    this.#checkOpen();
    checkRegistration(registration);
    checkOptionsOf.registration(registration);
    if (check !== 'none') checkHealthCheck(checkOptionsOf.check(check));
    throwIfCancelled(signal, 'registering an instance');
    const isChecked = check !== 'none';
    const kept: KeptRegistration = new KeptRegistration({
      backend: this.#backend,
      runtime: this.#runtime,
      layout: this.#layout,
      store: this.#store,
      config: { ...this.#config, ttlMs },
      openSession: this.#openSession,
      info: this.#firstInfo(registration, isChecked ? HealthStatus.Unknown : HealthStatus.Healthy),
      onEnd: () => this.#registrations.delete(kept),
    });
    this.#registrations.add(kept);
    try {
      await withCoordinationErrors('registering an instance', () => kept.open(onConflict, signal));
    } catch (error) {
      this.#registrations.delete(kept);
      throw error;
    }
    if (isChecked) this.#checks.keep(kept, check);
    return kept;
  }

  async deregister(name: string, instanceId: string, given: RegistryCallOptions = {}): Promise<boolean> {
    const options = checkOptionsOf.deregister(given);
    const { signal } = options;
    this.#checkOpen();
    checkNames('deregistering an instance', name, instanceId);
    throwIfCancelled(signal, 'deregistering an instance');
    const target = { name, instanceId, signal };
    return await withCoordinationErrors('deregistering an instance', () => this.#store.remove(target));
  }

  async updateHealth(
    name: string,
    instanceId: string,
    health: HealthStatus,
    given: RegistryCallOptions = {},
  ): Promise<void> {
    const options = checkOptionsOf.updateHealth(given);
    checkHealth(health);
    const isMarked = health === HealthStatus.Maintenance;
    const write = () => this.#modify(name, instanceId, (info) => ({ ...info, health }), options, isMarked);
    try {
      await write();
    } catch (error) {
      if (isMarked || !(error instanceof NotRegisteredError)) throw error;
      const target = { name, instanceId, signal: options.signal };
      // Without a mark to remove, the instance is either unknown or has registered meanwhile.
      if (!(await withCoordinationErrors('ending maintenance', () => this.#store.endMaintenance(target))))
        await write();
    }
  }

  async setDraining(
    name: string,
    instanceId: string,
    isDraining: boolean,
    given: RegistryCallOptions = {},
  ): Promise<void> {
    const options = checkOptionsOf.setDraining(given);
    await this.#modify(name, instanceId, (info) => ({ ...info, isDraining }), options);
  }

  async discover(name: string, given: DiscoverOptions = {}): Promise<ServiceList> {
    const options = checkOptionsOf.discover(given);
    const { signal, maxAgeMs } = options;
    this.#checkOpen();
    checkNames('discovering a service', name);
    throwIfCancelled(signal, 'discovering a service');
    const { feed, isNew, release } = this.#feeds.use(name);
    try {
      if (!feed.hasList) await feed.load(signal);
      // A list that somebody else's call began may be older than this call.
      if (!isNew && (maxAgeMs === undefined || feed.ageMs > maxAgeMs)) await feed.refresh(signal);
      return feed.list(options);
    } finally {
      release();
    }
  }

  async choose(name: string, given: ChooseOptions = {}): Promise<ServiceInfo | undefined> {
    const options = checkOptionsOf.choose(given);
    this.#checkOpen();
    checkNames('choosing an instance', name);
    checkChoice(options);
    throwIfCancelled(options.signal, 'choosing an instance');
    const { feed, release } = this.#feeds.use(name);
    try {
      await feed.load(options.signal);
      this.#chooser ??= new InstanceChooser(this.#runtime.random.fork('choice of instances'));
      const chosen = this.#chooser.choose(feed, options);
      if (chosen !== undefined || feed.list(options).isStale) return chosen;
      // An instance that has just registered may not have reached the watch.
      await feed.refresh(options.signal);
      return this.#chooser.choose(feed, options);
    } finally {
      release();
    }
  }

  async get(name: string, instanceId: string, given: RegistryCallOptions = {}): Promise<ServiceInfo | undefined> {
    const options = checkOptionsOf.get(given);
    const { signal } = options;
    this.#checkOpen();
    checkNames('reading an instance', name, instanceId);
    const target = { name, instanceId, signal };
    const { stored } = await withCoordinationErrors('reading an instance', () => this.#store.read(target));
    return stored?.record?.isLeaving === false ? stored.record.info : undefined;
  }

  async lastHeartbeatOf(name: string, instanceId: string, given: RegistryCallOptions = {}): Promise<Date | undefined> {
    const options = checkOptionsOf.lastHeartbeatOf(given);
    const { signal } = options;
    this.#checkOpen();
    checkNames('reading a heartbeat', name, instanceId);
    return await withCoordinationErrors('reading a heartbeat', async () => {
      const { stored } = await this.#store.read({ name, instanceId, signal });
      if (stored === undefined || stored.leaseId === 0n) return undefined;
      try {
        const { grantedTtlMs, remainingMs } = await this.#backend.leaseStatus(stored.leaseId, { signal });
        return new Date(this.#runtime.clock.wallMs() - (grantedTtlMs - remainingMs));
      } catch (error) {
        if (isBackendError(error, 'leaseNotFound')) return undefined;
        throw error;
      }
    });
  }

  watch(name: string, given: ServiceWatchOptions = {}): ServiceWatch {
    const options = checkOptionsOf.watch(given);
    this.#checkOpen();
    checkNames('watching a service', name);
    const { feed, release } = this.#feeds.use(name);
    let watch: FeedWatch | undefined;
    const onEnd = (): void => {
      release();
      if (watch !== undefined) this.#watches.delete(watch);
    };
    watch = new FeedWatch({ feed, query: options, signal: options.signal, onEnd });
    if (!watch.isEnded) this.#watches.add(watch);
    return watch;
  }

  async names(given: RegistryCallOptions = {}): Promise<readonly string[]> {
    const options = checkOptionsOf.names(given);
    const { signal } = options;
    this.#checkOpen();
    return await withCoordinationErrors('listing services', async () => {
      const { kvs } = await readPagedRange(this.#backend, this.#layout.range, { signal, keysOnly: true });
      return [...new Set(kvs.flatMap(({ key }) => this.#layout.parse(key)?.name ?? []))].sort();
    });
  }

  monitor(name: string, given: MonitorOptions): HealthMonitor {
    const options = checkOptionsOf.monitor(given);
    checkHealthCheck(checkOptionsOf.check(options.check));
    this.#checkOpen();
    checkNames('monitoring a service', name);
    const write = ({ instanceId }: ServiceInfo, health: HealthStatus, signal: AbortSignal): Promise<void> =>
      this.#modify(name, instanceId, (info) => (isSettled(info, health) ? undefined : { ...info, health }), { signal });
    return this.#checks.monitor(this.#feeds.use(name), options, write);
  }

  async getConnection(
    name: string,
    strategy: LoadBalanceStrategy,
    given: ConnectionOptions = {},
  ): Promise<ServiceChannel> {
    const options = checkOptionsOf.getConnection(given);
    this.#checkOpen();
    checkNames('connecting to a service', name);
    this.#channels ??= this.#openChannels();
    return (await this.#channels).open(name, strategy, options);
  }

  async close(given?: CloseOptions): Promise<void> {
    const options = checkOptionsOf.close(given);
    await this.#singleClose.run(options, (closing) => this.#close(closing));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #close(closing: Closing): Promise<void> {
    (await this.#channels)?.close();
    await Promise.all([...this.#watches].map((watch) => watch.close()));
    // The report of a check that is under way ends with its registration.
    const checks = closing.wait(this.#checks.close());
    await Promise.all([checks, ...[...this.#registrations].map((registration) => registration.close(closing))]);
    this.#feeds.close();
  }

  /** Loads gRPC only when the first channel is asked for. */
  async #openChannels(): Promise<ServiceChannels> {
    const { ServiceChannels } = await import('./balancer/service-channels.ts');
    return new ServiceChannels(this.#feeds, this.#runtime);
  }

  #checkOpen(): void {
    if (this.#singleClose.hasBegun) throw new ClosedError('the service registry is closed');
  }

  #firstInfo(registration: ServiceRegistration, health: HealthStatus): ServiceInfo {
    const now = new Date(this.#runtime.clock.wallMs());
    const { name, instanceId, address, metadata = {} } = registration;
    return {
      name,
      instanceId,
      address,
      metadata: { ...metadata },
      health: registration.health ?? health,
      isDraining: false,
      registerTime: now,
      lastHeartbeat: now,
    };
  }

  async #modify(
    name: string,
    instanceId: string,
    change: (info: ServiceInfo) => ServiceInfo | undefined,
    { signal }: RegistryCallOptions,
    isMarked?: boolean,
  ): Promise<void> {
    this.#checkOpen();
    checkNames('changing an instance', name, instanceId);
    throwIfCancelled(signal, 'changing an instance');
    await withCoordinationErrors('changing an instance', () =>
      this.#store.modify(
        { name, instanceId, signal },
        ({ info }) => {
          const changed = change(info);
          return changed === undefined ? undefined : { info: changed, isLeaving: false };
        },
        isMarked,
      ),
    );
  }
}
