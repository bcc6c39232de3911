import { createMachineClient, type MachineClient, type RawClientConfig, type StoreChannels } from '@flotilla/client';
import type { ClusterReach } from '@flotilla/client/routing';
import {
  checkDatabaseMark,
  type EngineLimits,
  LogEngine,
  type LogSizes,
  MemoryDisk,
  MemoryLogDisk,
  SimulatedEngine,
} from '@flotilla/engine';
import { flotillapb, type metapb, type raft_cmdpb } from '@flotilla/protocol';
import {
  type CommandResult,
  MemorySnapshotDirectory,
  openRaftStore,
  type RaftStore,
  type RaftStoreConfig,
  type RegionMachineKind,
  type RegionMachineList,
  testRaftStoreConfig,
} from '@flotilla/raftstore';
import { assert, createMemoryLogger, InvariantError, type SimulatedRuntime, SimulatedWorld } from '@flotilla/runtime';
import { MockScheduler, type SchedulerClient } from '@flotilla/scheduler-client';
import { type AdmissionRules, openAdmissionController } from '@flotilla/server';
import { createLocalStore } from '@flotilla/server/local-store';
import {
  type ChangeCalls,
  createTransactionClient,
  type QueueCalls,
  type TransactionClient,
  type TransactionClientOptions,
  type TransactionConfig,
} from '@flotilla/transaction';
import { openTransactionStore, type TransactionLimits, type TransactionStore } from '@flotilla/transaction/store';
import { CallLedger } from './call-ledger.ts';
import { getCommand, headerOf, putCommand } from './command.ts';
import { withClockRate } from './drifting-runtime.ts';
import { embeddedStore, type FastPath, type FastPathHits, withOpenCommands } from './fast-paths.ts';
import { type Admit, InProcessChannels, type InProcessChannelsOptions } from './in-process-channels.ts';
import { InProcessNetwork } from './in-process-network.ts';
import { NodeRun } from './node-run.ts';
import { RegionOrders } from './region-orders.ts';
import { SchedulerLink } from './scheduler-link.ts';
import { SimulatedClient } from './simulated-client.ts';
import { StoreThread } from './store-thread.ts';
import { Tally } from './tally.ts';
import { TaskLife } from './task-life.ts';
import type { TestNode } from './test-node.ts';
import { WorldDriver } from './world-driver.ts';

/** A store that closes lets a task that hangs come to its deadline, by a clock that may have been ten times too slow. */
const closeLimitMs = 600_000;

/** Small segments, so that logs begin new ones and use old ones again all the time. */
const logSizes: LogSizes = { segmentBytes: 16 * 1024, extentBytes: 8 * 1024 };

export type { TestNode };

/** How a test cluster is made. */
export interface TestClusterOptions {
  readonly seed?: number;
  readonly config?: Partial<RaftStoreConfig>;
  /** How long a sync of the disks takes; nothing unless given, so that no crash comes between a write and its sync. */
  readonly syncMs?: { readonly min: number; readonly max: number } | undefined;
  /** The state machines of the cluster's regions; none unless given. */
  readonly machines?: RegionMachineList | undefined;
  /** Whether databases are marked, and checked for their marks, as a storage node does; not unless given. */
  readonly marksDatabases?: boolean | undefined;
  /** Other sizes of the caches and pages of the stores' engines, and of their transactions, than the defaults. */
  readonly engineLimits?: Partial<EngineLimits> | undefined;
  readonly transactionLimits?: Partial<TransactionLimits> | undefined;
  /** Other limits of the stores' admission than the defaults. */
  readonly admissionRules?: AdmissionRules | undefined;
  /** Where clients take their fast path; `connected` unless given. */
  readonly fastPath?: FastPath | undefined;
  /** The calls that a client runs at a time, unless it is told otherwise; as in the product unless given. */
  readonly callsAtOnce?: number | undefined;
  /** Whether leaders remove expired keys of collections in the background, as storage nodes do; false unless given. */
  readonly sweepsExpiredKeys?: boolean | undefined;
  /** Has some reads of data take up to the longest sync too. They end only while the world runs (default: none does). */
  readonly slowReads?: boolean | undefined;
  /**
   * Connects the process of a store or a client to another scheduler than the cluster's mock. The mock then stays empty, so that
   * `grow`, `orders` and the helpers for the first region cannot be used.
   */
  readonly connectScheduler?: ((runtime: SimulatedRuntime) => SchedulerClient) | undefined;
}

/** The unsynced data that survive a crash; none unless given. */
export interface CrashOptions {
  readonly keepsPageCache?: boolean;
  readonly keptShare?: number;
  readonly keepsFileNames?: boolean;
}

/** The options of a transaction client in a test. */
export interface TransactionClientPlan {
  readonly config?: Partial<TransactionConfig> | undefined;
  /** How stores are asked. */
  readonly routing?: Partial<RawClientConfig> | undefined;
  /** Its process, to be halted or paused. */
  readonly runtime?: SimulatedRuntime | undefined;
  /** Puts something between the client and its connections. */
  readonly through?: ((channels: StoreChannels) => StoreChannels) | undefined;
  /** The guard that its requests pass; see `userOf`. Without one the client may do everything. */
  readonly admit?: Admit | undefined;
}

const noKey = new Uint8Array(0);

/** A cluster of stores in virtual time, over simulated disks and a simulated network: one seed gives one history. */
export class TestCluster implements AsyncDisposable {
  readonly world: SimulatedWorld;
  readonly scheduler: MockScheduler;
  readonly network: InProcessNetwork;
  /** The world's own time, which no crash stops. */
  readonly clock: SimulatedRuntime;
  readonly nodes: TestNode[] = [];
  /** Orders to regions: members, leaders, splits. */
  readonly orders: RegionOrders<TestNode>;
  /** How often each cache and fast path was used, by all stores and clients that the cluster has had. */
  readonly shortcuts: Tally = new Tally();
  /** The splits and the garbage collection of all stores. */
  readonly upkeep: Tally = new Tally();
  /** The assertions that calls have broken in the stores. */
  readonly brokenInvariants: Error[] = [];
  /** Called when a store stops by itself, as after a failure of its disk or an error in a machine. */
  onStoreStop: (node: TestNode, error: Error) => void = () => {};
  readonly #config: Partial<RaftStoreConfig>;
  readonly #syncMs: TestClusterOptions['syncMs'];
  readonly #machines: RegionMachineList;
  readonly #marksDatabases: boolean;
  readonly #limits: Pick<TestClusterOptions, 'engineLimits' | 'transactionLimits' | 'admissionRules'>;
  /** For each running store, what ends its place in the tallies. */
  readonly #tallied = new Map<TestNode, readonly (() => void)[]>();
  /** The thread of each running store. */
  readonly #threads = new Map<TestNode, StoreThread>();
  readonly #sweepsExpiredKeys: boolean;
  readonly #slowReads: boolean;
  readonly #fastPath: FastPath;
  readonly #callsAtOnce: number | undefined;
  #waitedCalls = 0;
  readonly #fastPathHits: FastPathHits = {
    connectedFirstAttempts: 0,
    embeddedFirstAttempts: 0,
    embeddedCommands: 0,
    directGets: 0,
    directScans: 0,
  };
  readonly #connectScheduler: (runtime: SimulatedRuntime) => SchedulerClient;
  readonly #driver: WorldDriver;
  #restarts = 0;
  #lastNode = 0;

  constructor(options: TestClusterOptions = {}) {
    this.world = new SimulatedWorld(options.seed ?? 1);
    const runtime = this.world.createRuntime('world');
    this.clock = runtime;
    this.scheduler = new MockScheduler(runtime);
    this.network = new InProcessNetwork(runtime.timers, this.world.random.fork('network'));
    this.orders = new RegionOrders(this);
    this.#config = { ...testRaftStoreConfig, ...options.config };
    this.#syncMs = options.syncMs;
    this.#machines = options.machines ?? [];
    this.#marksDatabases = options.marksDatabases === true;
    this.#limits = options;
    this.#sweepsExpiredKeys = options.sweepsExpiredKeys ?? false;
    this.#slowReads = options.slowReads === true;
    this.#fastPath = options.fastPath ?? 'connected';
    this.#callsAtOnce = options.callsAtOnce;
    this.shortcuts.follow(() => ({ ...this.#fastPathHits, waitedCalls: this.#waitedCalls }));
    this.#connectScheduler = options.connectScheduler ?? (() => this.scheduler.createClient());
    this.#driver = new WorldDriver(this.world, (what, limitMs) => this.#overdue(what, limitMs));
  }

  /** A cluster whose first region has a replica on each of `count` stores. */
  static async start(count: number, options: TestClusterOptions = {}): Promise<TestCluster> {
    const cluster = new TestCluster(options);
    await cluster.grow(count);
    return cluster;
  }

  /** Adds `count` stores, each with a replica of the first region, and of every region where there are machines. */
  async grow(count: number): Promise<void> {
    for (let number = 1; number <= count; number += 1) {
      const node = await this.addNode();
      if (this.#machines.length > 0) await this.#awaitMachines();
      if (this.nodes.length === 1) continue;
      const regions =
        this.#machines.length > 0
          ? this.scheduler.scanRegions(noKey, noKey, 1_000).map(({ region }) => region)
          : [this.region];
      for (const { id } of regions) await this.orders.addPeer(id, node);
    }
  }

  /** Waits until the regions of the machines are split off. */
  async #awaitMachines(): Promise<void> {
    const hasRegion = ({ range }: RegionMachineKind): boolean => {
      const region = this.scheduler.getRegion(range.start)?.region;
      if (region === undefined) return false;
      return Buffer.compare(region.startKey, range.start) === 0 && Buffer.compare(region.endKey, range.end) === 0;
    };
    // The regions of a family are split off at their first calls.
    const kinds = this.#machines.filter((one) => 'range' in one);
    await this.poll('the machines have their regions', () => kinds.every(hasRegion));
  }

  /** The region that a cluster begins with. */
  get region(): metapb.Region {
    return this.scheduler.mustRegion(new Uint8Array(0));
  }

  /** Adds an empty store and opens it. */
  async addNode(): Promise<TestNode> {
    const node = this.createNode();
    await this.open(node);
    return node;
  }

  /** Adds a node whose disks are empty and whose store is not open. */
  createNode(): TestNode {
    this.#lastNode += 1;
    const name = `node ${this.#lastNode}`;
    const runtime = this.world.createRuntime(name);
    const kvDisk = new MemoryDisk();
    const raftDisk = new MemoryLogDisk();
    const node: TestNode = {
      name,
      kvDisk,
      raftDisk,
      snapshots: new MemorySnapshotDirectory(runtime.clock),
      logger: createMemoryLogger(),
      runtime,
      kvEngine: new SimulatedEngine(kvDisk, this.#limits.engineLimits),
      raftEngine: new LogEngine(raftDisk, logSizes),
      store: undefined,
      calls: undefined,
      ledger: new CallLedger(),
      run: new NodeRun(),
      schedulerLink: undefined,
      taskFate: undefined,
      storeId: 0,
      freeDiskBytes: 2 ** 40,
      fatal: undefined,
      config: {},
      clockRate: 1,
    };
    this.#slowDisks(node);
    this.nodes.push(node);
    return node;
  }

  /** Opens the store of a node that is down. */
  async open(node: TestNode): Promise<RaftStore> {
    const run = new NodeRun();
    node.run = run;
    run.onBrokenInvariant = (error) => this.brokenInvariants.push(error);
    for (const disk of [node.kvDisk, node.raftDisk]) disk.watch = () => run.step();
    node.schedulerLink = new SchedulerLink(this.#connectScheduler(node.runtime), run);
    const store = await this.run(this.#openStore(node, run, node.schedulerLink));
    node.store = store;
    openAdmissionController(store, node.runtime, this.#limits.admissionRules);
    const thread = new StoreThread(this.clock.timers, {
      hold: () => this.#hold(node),
      release: () => this.#release(node),
    });
    this.#threads.set(node, thread);
    run.onWork = (weight) => thread.spend(weight * (node.requestMs ?? 0));
    const runtime = { ...withClockRate(node.runtime, () => node.clockRate), logger: node.logger };
    // A replica that is cut off from its leader gets no watermark either.
    const isCut = (to: number, path: string): boolean =>
      path === flotillapb.Transactions.kvWatermark.path &&
      (this.network.isCut(node.storeId, to) || this.network.isCut(to, node.storeId));
    const transactions = openTransactionStore({
      store,
      kvEngine: node.kvEngine,
      schedulerClient: node.schedulerLink,
      runtime,
      channels: new InProcessChannels({ ...this.#linksOf(node.runtime), isCut }),
      limits: this.#limits.transactionLimits,
      sweeps: this.#sweepsExpiredKeys,
    });
    node.calls = run.calls(createLocalStore(store, undefined, transactions, node.runtime));
    node.transactions = transactions;
    this.#tally(node, store, transactions);
    node.ledger = new CallLedger();
    node.storeId = store.storeId;
    this.network.attach(store);
    return store;
  }

  #tally(node: TestNode, store: RaftStore, transactions: TransactionStore): void {
    const hits = () => {
      const { soleReplicaReads = 0, valueCacheHits = 0 } = store.metrics();
      const ofTransactions = transactions.stats().shortcutHits;
      return { valueCache: valueCacheHits, soleReplicaReads, ...ofTransactions };
    };
    const upkeep = () => {
      const { collectedKeys, convertedKeys = 0 } = transactions.stats();
      return { splits: store.metrics().splits, 'collected keys': collectedKeys, 'converted keys': convertedKeys };
    };
    this.#tallied.set(node, [this.shortcuts.follow(hits), this.upkeep.follow(upkeep)]);
  }

  async #openStore(node: TestNode, run: NodeRun, schedulerClient: SchedulerLink): Promise<RaftStore> {
    if (this.#marksDatabases) {
      const mayBeNew = node.storeId === 0;
      await checkDatabaseMark(node.kvEngine, 'kv', mayBeNew);
      await checkDatabaseMark(node.raftEngine, 'raft', mayBeNew);
    }
    return openRaftStore({
      runtime: { ...withClockRate(node.runtime, () => node.clockRate), logger: node.logger },
      config: { ...this.#config, ...node.config },
      kvEngine: node.kvEngine,
      raftEngine: node.raftEngine,
      transport: run.transport(this.network.transportOf(() => node.storeId)),
      schedulerClient,
      storeAddress: node.address ?? `${node.name}:1`,
      labels: node.labels,
      snapshotDirectory: node.snapshots,
      diskSpace: { measure: async () => ({ capacityBytes: 2 ** 40, availableBytes: node.freeDiskBytes }) },
      otherDiskWork: () => node.otherDiskWork?.(),
      cpuGauge: node.cpuGauge,
      taskWorkers: 'inline',
      machines: this.#machines,
      createTaskLife: (worker) => new TaskLife(() => node.taskFate?.(worker)),
      onFatal: run.fatal((error) => {
        node.fatal = error;
        this.onStoreStop(node, error);
      }),
    });
  }

  /** A client that finds its way over all regions; its calls settle while the world is run. */
  createClient(name: string, config: ConstructorParameters<typeof SimulatedClient>[0]['config'] = {}): SimulatedClient {
    const runtime = this.world.createRuntime(`client ${name}`);
    return new SimulatedClient({
      ...this.reachOf(runtime),
      runtime,
      config: { callsAtOnce: this.#callsAtOnce, ...config },
    });
  }

  /** A client of the machine that a key belongs to; its calls and streams go on while the world is run. */
  createMachineClient(name: string, key: Uint8Array, config: Partial<RawClientConfig> = {}): MachineClient {
    const runtime = this.world.createRuntime(`client ${name}`);
    const settings = { requestTimeoutMs: 10_000, attemptTimeoutMs: 1_000, retryMaxMs: 100, ...config };
    return createMachineClient({ ...this.reachOf(runtime), key, config: settings });
  }

  /** A client of transactions, with keys and values as bytes; its calls settle while the world is run. */
  createTransactionClient(
    name: string,
    plan: TransactionClientPlan = {},
  ): TransactionClient<Uint8Array> & QueueCalls & ChangeCalls {
    return createTransactionClient(this.transactionClientOptions(name, plan));
  }

  /** The options of a transaction client, for code that creates its own. */
  transactionClientOptions(name: string, plan: TransactionClientPlan = {}): TransactionClientOptions {
    const runtime = plan.runtime ?? this.world.createRuntime(`client ${name}`);
    return {
      ...this.reachOf(runtime, plan),
      config: plan.config,
      routing: {
        requestTimeoutMs: 10_000,
        attemptTimeoutMs: 1_000,
        retryMaxMs: 100,
        ...(this.#callsAtOnce !== undefined && { callsAtOnce: this.#callsAtOnce }),
        ...plan.routing,
      },
    };
  }

  /** The ways by which a client's process reaches the scheduler and the stores. */
  reachOf(
    runtime: SimulatedRuntime,
    { admit, through }: TransactionClientPlan = {},
  ): ClusterReach & { channels: StoreChannels } {
    // A client in a store's process passes no guard.
    const isEmbedded = this.#fastPath === 'embedded' && admit === undefined;
    const place = runtime.random.fork('host').fraction();
    const hostId = (): number => (isEmbedded ? (this.nodes[Math.floor(place * this.nodes.length)]?.storeId ?? 0) : 0);
    const links = { ...this.#linksOf(runtime), admit, hostId };
    const direct = new InProcessChannels(links);
    const channels = through?.(direct) ?? direct;
    return {
      schedulerClient: this.#connectScheduler(runtime),
      runtime,
      channels: this.#fastPath === 'off' ? channels : withOpenCommands(channels, this.#fastPathHits),
      localStore: isEmbedded ? embeddedStore(channels, direct, links, this.#fastPathHits) : undefined,
      onCallWaits: () => {
        this.#waitedCalls += 1;
      },
    };
  }

  #linksOf(runtime: SimulatedRuntime): InProcessChannelsOptions {
    return {
      timers: runtime.timers,
      systemTimers: this.clock.timers,
      nowMs: () => this.world.nowMs,
      random: runtime.random.fork('channels'),
      faults: () => this.network.clientFaults,
      arrive: (storeId, arrive) => this.network.arrive(storeId, arrive),
      storeOf: (storeId) => {
        const node = this.nodeOf(storeId);
        return node?.calls === undefined ? undefined : { calls: node.calls, ledger: node.ledger };
      },
    };
  }

  /** The node with a store's id. */
  nodeOf(storeId: number): TestNode | undefined {
    return this.nodes.find((node) => node.storeId === storeId);
  }

  /**
   * Ends a node as a power cut does: what was not synced is gone, or all of it there with `keepsPageCache`, or the first part
   * of it with a fraction as `keptShare`; of un-synced snapshot files the names alone may be left.
   */
  crash(node: TestNode, options: CrashOptions = {}): void {
    node.run.end();
    node.runtime.halt();
    this.#forget(node);
    const share = options.keptShare ?? (options.keepsPageCache === true ? 1 : 0);
    node.kvDisk.crash(Math.round(node.kvDisk.unsyncedCount * share));
    node.raftDisk.crash(Math.round(node.raftDisk.unsyncedCount * share), share);
    const names = options.keepsFileNames === true ? 'names' : 'synced';
    node.snapshots = node.snapshots.crash(options.keepsPageCache === true ? 'everything' : names);
  }

  /** Starts a node that has crashed. */
  async restart(node: TestNode): Promise<RaftStore> {
    this.#restarts += 1;
    node.runtime = this.world.createRuntime(`${node.name} run ${this.#restarts}`);
    node.kvEngine = new SimulatedEngine(node.kvDisk, this.#limits.engineLimits);
    node.raftEngine = new LogEngine(node.raftDisk, logSizes);
    return this.open(node);
  }

  /**
   * Has `crash` called at the `effects`-th effect from now of a node's store: before it, or `continuations` promise
   * continuations after that moment. Returns whether it has been called, whenever it is asked.
   */
  strikeAt(node: TestNode, effects: number, continuations: number, crash: () => void): () => boolean {
    const { run } = node;
    let left = effects;
    let hasStruck = false;
    const strike = (hops: number): void => {
      if (run.isOver) return;
      if (hops > 0) {
        void Promise.resolve().then(() => strike(hops - 1));
        return;
      }
      hasStruck = true;
      crash();
    };
    run.onEffect = () => {
      left -= 1;
      if (left > 0) return;
      run.onEffect = undefined;
      strike(continuations);
    };
    return () => hasStruck || run.isOver;
  }

  /** Takes a node out for good, with its disks. Its store is lost to the cluster. */
  lose(node: TestNode): void {
    this.resume(node);
    this.crash(node);
    this.nodes.splice(this.nodes.indexOf(node), 1);
  }

  /** Closes a node's store and its engines in good order. */
  async stop(node: TestNode): Promise<void> {
    const { store } = node;
    assert(store !== undefined, 'the node runs');
    this.#endThread(node);
    this.network.resume(node.storeId);
    node.runtime.resume();
    this.network.detach(node.storeId);
    await this.run(store.close(), closeLimitMs);
    // The log may still be writing, which takes virtual time.
    await this.run(Promise.all([node.kvEngine.close(), node.raftEngine.close()]), closeLimitMs);
    node.run.end();
    node.runtime.halt();
    this.#forget(node);
  }

  /** Stops a node as SIGSTOP does: what falls due or arrives waits for `resume`. */
  pause(node: TestNode): void {
    const thread = this.#threads.get(node);
    if (thread === undefined) this.#hold(node);
    else thread.pause();
  }

  resume(node: TestNode): void {
    const thread = this.#threads.get(node);
    if (thread === undefined) this.#release(node);
    else thread.resume();
  }

  /** Closes every store that runs. */
  async close(): Promise<void> {
    for (const node of this.nodes) if (node.store !== undefined) await this.stop(node);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Runs the world until the promise settles. Any number of callers may do so at once. */
  run<T>(promise: Promise<T>, limitMs = 60_000): Promise<T> {
    return this.#driver.run(promise, limitMs);
  }

  /** Lets virtual time pass; other callers may do so at once. */
  sleep(ms: number): Promise<void> {
    return this.run(this.clock.timers.sleep(ms), ms + 1);
  }

  /** Waits until `predicate` holds, looking every `everyMs`, for conditions that are too costly to check after each event. */
  async poll(what: string, predicate: () => boolean, limitMs = 60_000, everyMs = 10): Promise<void> {
    const endMs = this.world.nowMs + limitMs;
    while (!predicate()) {
      if (this.world.nowMs >= endMs) throw this.#overdue(`not in time: ${what}`, limitMs);
      await this.sleep(everyMs);
    }
  }

  /** Runs the world until `predicate` holds, asking after each event. */
  async until(what: string, predicate: () => boolean, limitMs = 60_000): Promise<void> {
    if (!(await this.#driver.until(predicate, limitMs))) throw this.#overdue(`not in time: ${what}`, limitMs);
  }

  /** The running node whose peer of a region, the first unless given, leads in the highest term. */
  leader(regionId: number = this.region.id): TestNode | undefined {
    const terms = this.nodes.flatMap((node) => {
      const status = node.store?.status().find((one) => one.region?.id === regionId);
      return status !== undefined && status.leader?.storeId === node.storeId ? [{ node, term: status.term }] : [];
    });
    return terms.sort((a, b) => b.term - a.term)[0]?.node;
  }

  /** Waits until the first region is led, by a node other than `except`. */
  async awaitLeader(except?: TestNode): Promise<TestNode> {
    const found = (): TestNode | undefined => {
      const leader = this.leader();
      return leader === except ? undefined : leader;
    };
    await this.until('a leader', () => found() !== undefined);
    const leader = found();
    assert(leader !== undefined, 'there is a leader');
    return leader;
  }

  /** Has the scheduler add a replica of the first region on `node`, and waits until it has caught up. */
  addPeer(node: TestNode): Promise<metapb.Peer> {
    return this.orders.addPeer(this.region.id, node);
  }

  /** The status of a node's peer of a region, the first region unless given. */
  statusOf(node: TestNode, regionId: number = this.region.id): ReturnType<RaftStore['status']>[number] | undefined {
    return node.store?.status().find((one) => one.region?.id === regionId);
  }

  /** Runs a command on a node as it is, whoever leads. */
  execute(node: TestNode, request: raft_cmdpb.RaftCmdRequest): Promise<CommandResult> {
    assert(node.store !== undefined, 'the node runs', { node: node.name });
    return this.run(node.store.execute(request));
  }

  /** Puts through the leader, again until it is acknowledged. */
  async put(key: string, value: string): Promise<void> {
    await this.retry((node) => putCommand(headerOf(this.regionOn(node)), key, value));
  }

  /** Reads through the leader. */
  async get(key: string): Promise<string | undefined> {
    const { response } = await this.retry((node) => getCommand(headerOf(this.regionOn(node)), key));
    const value = response.responses[0]?.get?.value;
    return value === undefined ? undefined : Buffer.from(value).toString();
  }

  /** Repeats a command, each time on the leader of the moment, until it succeeds. */
  async retry(command: (leader: TestNode) => raft_cmdpb.RaftCmdRequest): Promise<CommandResult> {
    for (let attempt = 0; attempt < 100; attempt += 1) {
      const leader = await this.awaitLeader();
      const store = leader.store;
      assert(store !== undefined, 'a leader runs');
      const outcome = store.execute(command(leader));
      let result: CommandResult | undefined;
      void outcome.then((value) => {
        result = value;
      });
      await this.#driver.until(() => result !== undefined, 2_000);
      if (result !== undefined && result.response.header?.error === undefined) return result;
      await this.sleep(50);
    }
    throw new Error('the command never succeeded');
  }

  /** The value of a key on a node's disk, read without asking its peer. */
  valueOn(node: TestNode, key: string): string | undefined {
    const value = node.kvEngine.getSync(Buffer.from(`default_${key}`));
    return value === undefined ? undefined : Buffer.from(value).toString();
  }

  regionOn(node: TestNode): metapb.Region {
    return this.statusOf(node)?.region ?? this.region;
  }

  /** The error of a wait that has run out. A store that has stopped is the likeliest cause. */
  #overdue(what: string, limitMs: number): Error {
    const { nowMs, seed } = this.world;
    const stopped = this.nodes.flatMap(({ fatal, name }) => (fatal === undefined ? [] : { fatal, name }));
    const error = new InvariantError(what, { limitMs, nowMs, seed });
    const [first] = stopped;
    if (first === undefined) return error;
    error.message += `; stopped: ${stopped.map(({ name }) => name).join(', ')}`;
    return Object.assign(error, { cause: first.fatal });
  }

  #hold(node: TestNode): void {
    node.runtime.pause();
    this.network.pause(node.storeId);
  }

  #release(node: TestNode): void {
    node.runtime.resume();
    this.network.resume(node.storeId);
  }

  #endThread(node: TestNode): void {
    this.#threads.get(node)?.end();
    this.#threads.delete(node);
  }

  #forget(node: TestNode): void {
    for (const end of this.#tallied.get(node) ?? []) end();
    this.#tallied.delete(node);
    this.network.detach(node.storeId);
    node.store = undefined;
    node.calls = undefined;
    node.ledger.end();
    this.#endThread(node);
  }

  #slowDisks(node: TestNode): void {
    if (this.#syncMs === undefined) return;
    const { min, max } = this.#syncMs;
    const random = this.world.random.fork(`${node.name} disk`);
    const sync = async (): Promise<undefined> => {
      await node.runtime.timers.sleep(min + random.fraction() * (max - min));
      return undefined;
    };
    const reads = this.world.random.fork(`${node.name} reads`);
    // Most reads find their pairs in memory. The others end even when the node is down by then: whoever waits for them is to hear of it.
    const read = async (): Promise<void> => {
      if (reads.fraction() < 0.2) await this.clock.timers.sleep(reads.fraction() * max);
    };
    node.kvDisk.faults = this.#slowReads ? { sync, read } : { sync };
    node.raftDisk.faults = { sync };
  }
}
