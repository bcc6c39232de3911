import {
  createRawClient,
  FramedStoreChannels,
  type LocalStore,
  type RawClient,
  type StoreChannels,
} from '@flotilla/client';
import { type Coordinator, coordinatorOver } from '@flotilla/coordination';
import type { flotillapb } from '@flotilla/protocol';
import type { Runtime } from '@flotilla/runtime';
import type {
  AskedStore,
  BackupCondition,
  LostMajority,
  OperatorClient,
  SchedulerClient,
  Tolerance,
} from '@flotilla/scheduler-client';
import {
  type Collection,
  createTransactionClient,
  LoadReader,
  LockDiagnostics,
  type Queue,
  type QueueCalls,
  type TransactionClient,
} from '@flotilla/transaction';
import type { StoreHistory } from '../history/store-history.ts';

/** The cluster as the node that serves the console reaches it. */
export interface ConsoleCluster {
  readonly clusterId: number;
  readonly storeId: number;
  readonly schedulerClient: SchedulerClient;
  /** `host:port` of the scheduler, for messages. */
  readonly schedulerAddress: string;
  /** Connects to the scheduler's administration service. */
  readonly connectOperators: (signal: AbortSignal) => Promise<OperatorClient>;
  /** Asks the members of the scheduler one by one whether they are there. */
  readonly findLostMajority?: ((signal: AbortSignal) => Promise<LostMajority | undefined>) | undefined;
  /** The losses that the cluster survives, its archive, its restore, and what its stores say of themselves. `hasChanged` says that stores have come or gone since the last call. */
  readonly verdict?:
    | ((hasChanged: boolean) => Promise<{
        readonly tolerance: Tolerance;
        readonly backups?: BackupCondition | undefined;
        readonly stores?: readonly AskedStore[] | undefined;
      }>)
    | undefined;
  /** Stands in for `verdict`, with the losses alone. */
  readonly tolerance?: ((hasChanged: boolean) => Promise<Tolerance>) | undefined;
  readonly localStore: LocalStore;
  /** What this node remembers of its store. A directory has none. */
  readonly history?: StoreHistory | undefined;
}

/** A collection whose keys and values are taken as they are stored. */
export type ByteCollection = Collection<Uint8Array, Uint8Array>;

/** The console's clients of the cluster, each opened when it is first needed. */
export class ClusterAccess {
  readonly cluster: ConsoleCluster;
  readonly #runtime: Runtime;
  readonly #closing = new AbortController();
  #operators: Promise<OperatorClient> | undefined;
  #stores: readonly flotillapb.StoreInfo[] = [];
  #channels: StoreChannels | undefined;
  #client: RawClient | undefined;
  #transactions: (TransactionClient<Uint8Array> & QueueCalls) | undefined;
  #lockDiagnostics: LockDiagnostics | undefined;
  #coordinator: Coordinator | undefined;
  #loads: LoadReader | undefined;

  constructor(cluster: ConsoleCluster, runtime: Runtime) {
    this.cluster = cluster;
    this.#runtime = runtime;
  }

  /** A signal that aborts when this object is closed. */
  get closing(): AbortSignal {
    return this.#closing.signal;
  }

  /**
   * The client of the scheduler's administration service. @throws {SchedulerError} when it cannot be reached; the next call tries again.
   */
  operators(): Promise<OperatorClient> {
    if (this.#operators === undefined) {
      const connecting = this.cluster.connectOperators(this.#closing.signal);
      this.#operators = connecting;
      connecting.catch(() => {
        if (this.#operators === connecting) this.#operators = undefined;
      });
    }
    return this.#operators;
  }

  /** All stores. @throws {SchedulerError} when the scheduler does not answer. */
  async listStores(): Promise<readonly flotillapb.StoreInfo[]> {
    this.#stores = await (await this.operators()).listStores();
    return this.#stores;
  }

  /**
   * The channels to the stores of the last list, which so stay reachable while the scheduler is down. Calls go over frames, which cost a
   * fraction of gRPC's CPU time.
   */
  get channels(): StoreChannels {
    this.#channels ??= new FramedStoreChannels({
      schedulerClient: {
        clusterId: this.cluster.schedulerClient.clusterId,
        getStore: async (storeId) => this.#stores.find(({ store }) => store?.id === storeId)?.store,
      },
      runtime: this.#runtime,
      // Each call has a short timeout of its own, so idle connections need few pings.
      config: { connectTimeoutMs: 1_500, keepaliveTimeMs: 90_000 },
    });
    return this.#channels;
  }

  /** The client for users' keys. */
  get client(): RawClient {
    const { schedulerClient, localStore } = this.cluster;
    this.#client ??= createRawClient({ schedulerClient, localStore, runtime: this.#runtime });
    return this.#client;
  }

  /** The client for transactions and collections. */
  get transactions(): TransactionClient<Uint8Array> & QueueCalls {
    const { schedulerClient, localStore } = this.cluster;
    const config = { timeoutMs: 10_000 };
    this.#transactions ??= createTransactionClient({ schedulerClient, localStore, runtime: this.#runtime, config });
    return this.#transactions;
  }

  /** @throws {TransactionError} with code `invalidArgument` for a name that no collection can have. */
  collection(name: string): ByteCollection {
    return this.transactions.collection(name, { keys: 'bytes', values: 'bytes' });
  }

  /** @throws {TransactionError} with code `invalidArgument` for a name that no queue can have. */
  queue(name: string): Queue<Uint8Array> {
    return this.transactions.queue(name, { values: 'bytes' });
  }

  /** The client that lists and ends transactions. */
  get lockDiagnostics(): LockDiagnostics {
    const { schedulerClient, localStore } = this.cluster;
    this.#lockDiagnostics ??= new LockDiagnostics({ schedulerClient, localStore, runtime: this.#runtime });
    return this.#lockDiagnostics;
  }

  /** The client for locks, services and configuration. */
  get coordinator(): Coordinator {
    const { schedulerClient, localStore } = this.cluster;
    this.#coordinator ??= coordinatorOver({ runtime: this.#runtime, schedulerClient, localStore });
    return this.#coordinator;
  }

  /** Asks the stores who causes their load. */
  get loads(): LoadReader {
    const { schedulerClient, localStore } = this.cluster;
    const reach = { schedulerClient, localStore, runtime: this.#runtime };
    this.#loads ??= new LoadReader(reach, 5_000, async () => this.transactions);
    return this.#loads;
  }

  /** Closes the clients that were opened. */
  async close(): Promise<void> {
    this.#closing.abort(new Error('the console is closing'));
    this.#channels?.close();
    this.#lockDiagnostics?.close();
    this.#loads?.close();
    await this.#coordinator?.close();
    await this.#client?.close();
    await this.#transactions?.close();
    const operators = await this.#operators?.catch(() => undefined);
    await operators?.close();
  }
}
