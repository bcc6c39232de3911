import {
  CancelledError,
  ClosedError,
  ConnectionError,
  type ConnectionOptions,
  checkRegistryOptionsOf,
  createMemberPicker,
  type DiscoverOptions,
  FeedWatch,
  HealthStatus,
  isServing,
  LoadBalanceStrategy,
  type Member,
  type MemberPicker,
  optionCheck,
  type RegistryCallOptions,
  type ServiceChannel,
  ServiceChannels,
  type ServiceDirectory,
  type ServiceList,
  type ServiceRegistration,
  type ServiceWatch,
  type ServiceWatchOptions,
  ValidationError,
  WeightedPicker,
} from '@flotilla/coordination/directory';
import {
  type CloseOptions,
  CloseWaits,
  type Closing,
  closeOptionCheck,
  createSystemRuntime,
  type Milliseconds,
  type Random,
  type Runtime,
  SingleClose,
  silentLogger,
} from '@flotilla/runtime';
import { standardDurations } from '../durations.ts';
import type { PeerNetwork } from '../peer/peer-network.ts';
import { PeerClient } from '../server/peer-client.ts';
import type { AppFeed } from './app-feed.ts';
import { AppFeeds } from './app-feeds.ts';
import type { DiscoveredInstance } from './discovered-instance.ts';
import { KeptAppInstance, statusOf } from './kept-app-instance.ts';
import { NodeChoice } from './node-choice.ts';
import { zoneShares } from './zone-weights.ts';

/** The options of {@link createDiscoveryClient}. */
export interface DiscoveryClientOptions {
  /** Nodes of the registry, `host:port`; the others are learnt from them. */
  readonly nodes: readonly string[];
  /** The namespace; `dev` unless given. */
  readonly env?: string | undefined;
  /** Where this process runs: it is registered there, and prefers instances of that zone. `zone01` unless given. */
  readonly zone?: string | undefined;
  readonly region?: string | undefined;
  /** The name by which this process polls; random unless given. */
  readonly hostname?: string | undefined;
  /** The interval between renewals; 30 s unless given. */
  readonly renewMs?: Milliseconds | undefined;
  readonly runtime?: Runtime | undefined;
  readonly network?: PeerNetwork | undefined;
}

/** An instance to register: its `name` is the appid, its `instanceId` the hostname. */
export interface AppRegistration extends ServiceRegistration {
  /** All its addresses, each with its scheme; `grpc://` and `address` unless given. */
  readonly addrs?: readonly string[] | undefined;
  readonly version?: string | undefined;
}

/** The client of the available registry: the methods that it shares with `@flotilla/coordination`'s registry, and a choice by zones. */
export interface DiscoveryClient extends ServiceDirectory {
  register(registration: AppRegistration, options?: RegistryCallOptions): Promise<KeptAppInstance>;
  /**
   * The instance for the next request, by the weights of zones and instances; undefined when the service has none.
   *
   * The first call waits for a list, and follows the service from then on until the client is closed.
   */
  choose(name: string, options?: RegistryCallOptions): Promise<DiscoveredInstance | undefined>;
}

/**
 * Opens a client; nothing is asked yet.
 *
 * @throws {ValidationError} without a node.
 */
export function createDiscoveryClient(options: DiscoveryClientOptions): DiscoveryClient {
  return new HttpDiscoveryClient(options);
}

interface Chooser {
  readonly feed: AppFeed;
  readonly picker: MemberPicker;
  release(): void;
}

const checkOptionsOf = {
  ...checkRegistryOptionsOf,
  close: closeOptionCheck('close'),
  client: optionCheck<DiscoveryClientOptions>('createDiscoveryClient', {
    nodes: true,
    env: true,
    zone: true,
    region: true,
    hostname: true,
    renewMs: true,
    runtime: true,
    network: true,
  }),
  register: optionCheck<RegistryCallOptions>('register', { signal: true }),
  registration: optionCheck<AppRegistration>('register', {
    name: true,
    instanceId: true,
    address: true,
    metadata: true,
    health: true,
    addrs: true,
    version: true,
  }),
  choose: optionCheck<RegistryCallOptions>('choose', { signal: true }),
};

class HttpDiscoveryClient implements DiscoveryClient {
  readonly #options: Readonly<Record<'env' | 'zone' | 'region', string>> & { readonly renewMs: number };
  readonly #runtime: Runtime;
  readonly #network: PeerNetwork;
  readonly #ownNetwork: PeerClient | undefined;
  readonly #nodes: NodeChoice;
  readonly #feeds: AppFeeds;
  readonly #channels: ServiceChannels;
  readonly #choosers = new Map<string, Chooser>();
  readonly #kept = new Set<KeptAppInstance>();
  /** Registrations that are on their way; `close` waits for them, so that it can cancel them. */
  readonly #opening = new Set<Promise<unknown>>();
  readonly #watches = new Set<FeedWatch>();
  readonly #closeWaits: CloseWaits;
  readonly #singleClose: SingleClose;
  readonly #closed = new AbortController();

  constructor(given: DiscoveryClientOptions) {
    const options = checkOptionsOf.client(given);
    const { env = 'dev', zone = 'zone01', region = '', renewMs = standardDurations.renewMs } = options;
    if (options.nodes.length === 0) throw new ValidationError('nodes: name at least one node of the registry');
    this.#options = { env, zone, region, renewMs };
    this.#runtime = options.runtime ?? createSystemRuntime({ logger: silentLogger });
    this.#closeWaits = new CloseWaits(this.#runtime);
    this.#singleClose = new SingleClose(this.#runtime);
    this.#ownNetwork = options.network === undefined ? new PeerClient(this.#runtime) : undefined;
    this.#network = options.network ?? (this.#ownNetwork as PeerClient);
    const random = this.#runtime.random.fork('discovery client');
    this.#nodes = new NodeChoice(options.nodes, random);
    const hostname = options.hostname ?? `client-${random.integer(0, Number.MAX_SAFE_INTEGER).toString(36)}`;
    const shared = { network: this.#network, nodes: this.#nodes, runtime: this.#runtime };
    this.#feeds = new AppFeeds({ ...shared, env, zone, hostname });
    this.#channels = new ServiceChannels(this.#feeds, this.#runtime, (strategy, channelRandom, name) =>
      this.#createPicker(strategy, channelRandom, name),
    );
  }

  async register(registration: AppRegistration, given: RegistryCallOptions = {}): Promise<KeptAppInstance> {
    checkOptionsOf.registration(registration);
    const options = checkOptionsOf.register(given);
    this.#checkOpen();
    const { name, instanceId, address, addrs = [`grpc://${address}`], version = '', metadata = {} } = registration;
    const { env, zone, region, renewMs } = this.#options;
    const now = BigInt(this.#runtime.clock.wallMs()) * 1_000_000n;
    const kept: KeptAppInstance = new KeptAppInstance({
      instance: {
        env,
        zone,
        region,
        appid: name,
        hostname: instanceId,
        addrs,
        version,
        metadata,
        status: statusOf((registration.health ?? HealthStatus.Healthy) === HealthStatus.Healthy),
        regTimestamp: now,
        upTimestamp: now,
        renewTimestamp: now,
        dirtyTimestamp: now,
        latestTimestamp: now,
      },
      nodes: this.#nodes,
      network: this.#network,
      runtime: this.#runtime,
      renewMs,
      onClose: () => this.#kept.delete(kept),
      closeWaits: this.#closeWaits,
      clientClosed: this.#closed.signal,
    });
    const opening = kept.open(options.signal).then(() => this.#kept.add(kept));
    this.#opening.add(opening);
    await opening.finally(() => this.#opening.delete(opening));
    // The close has not waited for this registration.
    if (this.#closed.signal.aborted) await kept.close();
    this.#checkOpen();
    return kept;
  }

  async discover(name: string, given: DiscoverOptions = {}): Promise<ServiceList> {
    const options = checkOptionsOf.discover(given);
    this.#checkOpen();
    const { feed, release } = this.#feeds.use(name);
    try {
      await this.#load(feed, options.signal);
      return feed.list(options);
    } finally {
      release();
    }
  }

  watch(name: string, given: ServiceWatchOptions = {}): ServiceWatch {
    const options = checkOptionsOf.watch(given);
    this.#checkOpen();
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

  async choose(name: string, given: RegistryCallOptions = {}): Promise<DiscoveredInstance | undefined> {
    const options = checkOptionsOf.choose(given);
    this.#checkOpen();
    const chooser = this.#choosers.getOrInsertComputed(name, () => ({
      ...this.#feeds.use(name),
      picker: this.#zonePicker(name),
    }));
    const { feed, picker } = chooser;
    await this.#load(feed, options.signal);
    const members = feed.instances.filter(isServing).map((instance) => ({ instance, outstanding: 0 }));
    return members.length === 0 ? undefined : (picker.pick(members, undefined) as (typeof members)[number]).instance;
  }

  async getConnection(
    name: string,
    strategy: LoadBalanceStrategy,
    given: ConnectionOptions = {},
  ): Promise<ServiceChannel> {
    const options = checkOptionsOf.getConnection(given);
    this.#checkOpen();
    // Weights know the zones already; all other strategies prefer the own one.
    const zone = options.zone ?? (strategy === LoadBalanceStrategy.Weighted ? undefined : this.#options.zone);
    return this.#channels.open(name, strategy, { ...options, zone });
  }

  async close(given?: CloseOptions): Promise<void> {
    const options = checkOptionsOf.close(given);
    await this.#singleClose.run(options, (closing) => this.#end(closing));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #end(closing: Closing): Promise<void> {
    this.#channels.close();
    for (const watch of [...this.#watches]) await watch.close();
    for (const { release } of this.#choosers.values()) release();
    this.#feeds.close();
    const opened = Promise.allSettled(this.#opening);
    this.#closeWaits.follow(opened);
    await this.#closeWaits.waitOrWarn(opened, closing, 'registrations that were under way');
    await Promise.all([...this.#kept].map((kept) => kept.close(closing)));
    this.#closed.abort();
    this.#ownNetwork?.close();
  }

  async #load(feed: AppFeed, signal: AbortSignal | undefined): Promise<void> {
    try {
      await this.#feeds.load(feed, signal);
    } catch (cause) {
      if (signal?.aborted === true) throw new CancelledError(`following ${feed.name}: the signal aborted`, { cause });
      throw cause instanceof ClosedError || cause instanceof ConnectionError
        ? cause
        : new ConnectionError(`following ${feed.name} failed`, { cause });
    }
  }

  #createPicker(strategy: LoadBalanceStrategy, random: Random, name: string): MemberPicker {
    return strategy === LoadBalanceStrategy.Weighted ? this.#zonePicker(name) : createMemberPicker(strategy, random);
  }

  #zonePicker(name: string): MemberPicker {
    return new WeightedPicker((members: readonly Member[]) => {
      const instances = members.map(({ instance }) => instance as DiscoveredInstance);
      return zoneShares(instances, this.#options.zone, this.#feeds.scheduleOf(name));
    });
  }

  #checkOpen(): void {
    if (this.#singleClose.hasBegun) throw new ClosedError('the discovery client is closed');
  }
}
