import { createMailbox, type Mailbox, type SendOutcome, type TaskWorker } from '@flotilla/actor';
import type { RaftLogStore } from '@flotilla/engine';
import { type raft_cmdpb, raft_serverpb, schedulerpb } from '@flotilla/protocol';
import type { Logger } from '@flotilla/runtime';
import { Subject } from 'rxjs';
import { ApplyWorker } from './apply/apply-worker.ts';
import type { ApplyMessage } from './apply/message.ts';
import { ChangeFeeds } from './change-feeds.ts';
import type { CommandResult } from './command-result.ts';
import type { RaftStoreConfig } from './config.ts';
import { ConsistencyChecker } from './consistency/consistency-checker.ts';
import type { Inconsistency } from './consistency/inconsistency.ts';
import { CpuHealth } from './cpu/cpu-health.ts';
import { StoreDamage } from './damage/store-damage.ts';
import { DiskHealth } from './disk/disk-health.ts';
import { DiskWatch } from './disk/disk-watch.ts';
import { refusalOfSickFollower } from './disk/sick-disk.ts';
import { BacklogGate } from './flow/backlog-gate.ts';
import { FlowControl } from './flow/flow-control.ts';
import { aliveMessage, StoreLiveness } from './hibernation/store-liveness.ts';
import { LoadReporter } from './load/load-reporter.ts';
import { RegionMachines } from './machine/region-machines.ts';
import { StoreMetrics, type StoreMetricsSnapshot } from './metrics.ts';
import { mayCompare } from './peer/consistency-check.ts';
import { isOrder } from './peer/scheduler-order.ts';
import { isUnfitToLead } from './peer/unfit-store.ts';
import { createPeerHost, type PeerHost } from './peer-host.ts';
import type { OpenRaftStoreOptions } from './raft-store.ts';
import { LogWriter } from './raft-worker/log-writer.ts';
import type { AnsweredMessage, RaftWorkerMessage } from './raft-worker/message.ts';
import { RaftWorker } from './raft-worker/raft-worker.ts';
import { RecentLatencies } from './recent-latencies.ts';
import { failed, regionNotFound, serverIsBusy } from './region-error.ts';
import { RangeDeletions } from './region-worker/range-deletions.ts';
import { replyOnce } from './reply.ts';
import type { SchedulerMessage } from './scheduler-worker/message.ts';
import { SchedulerWorker } from './scheduler-worker/scheduler-worker.ts';
import { SlowWriteWatch } from './slow-write-watch.ts';
import type { SnapshotDirectory } from './snapshot/snapshot-directory.ts';
import { SnapshotManager } from './snapshot/snapshot-manager.ts';
import { countingTransport } from './snapshot/snapshot-traffic.ts';
import { PendingVotes } from './split/pending-votes.ts';
import { StoppingStores } from './stopping-stores.ts';
import { RaftStoreError } from './store-error.ts';
import type { StoreLineage } from './store-lineage.ts';
import type { StoreVersion } from './store-version.ts';
import type { StoreMessage } from './store-worker/message.ts';
import { StoreWorker } from './store-worker/store-worker.ts';
import { spawnTaskWorkers, type TaskWorkers } from './task-workers.ts';
import { TickDriver } from './tick-driver.ts';

/** The parts of an opened store. */
export interface StoreWiringOptions extends Omit<OpenRaftStoreOptions, 'config'> {
  readonly config: RaftStoreConfig;
  readonly ident: raft_serverpb.StoreIdent;
  readonly lineage: StoreLineage;
  readonly version: StoreVersion;
  readonly logStore: RaftLogStore;
  readonly directory: SnapshotDirectory;
  readonly logger: Logger;
  /** Called for a failure after which nothing may be acknowledged. */
  readonly onFailure: (what: string, cause: unknown) => void;
}

/** Room in each mailbox that only the store's own messages may use: one tick and one note of completions at a time. */
const controlReserve = 16;
/** At most two messages a peer wait for the apply worker; this many peers are more than a store can have. */
const applyMailboxCapacity = 1 << 22;

/** The actors of one store and their connections. `RunningStore` starts and stops them. */
export class StoreWiring {
  readonly feeds: ChangeFeeds = new ChangeFeeds();
  readonly metrics: StoreMetrics = new StoreMetrics();
  readonly #latencies = new RecentLatencies({
    sync: this.metrics.logWrite,
    propose: this.metrics.propose,
    commit: this.metrics.commit,
  });
  readonly raftMailbox: Mailbox<RaftWorkerMessage>;
  readonly storeMailbox: Mailbox<StoreMessage>;
  readonly applyMailbox: Mailbox<ApplyMessage>;
  readonly schedulerMailbox: Mailbox<SchedulerMessage>;
  readonly slowWrites: { readonly kv: SlowWriteWatch; readonly raft: SlowWriteWatch };
  readonly logWriter: LogWriter;
  readonly raftWorker: RaftWorker;
  readonly applyWorker: ApplyWorker;
  readonly storeWorker: StoreWorker;
  readonly schedulerWorker: SchedulerWorker;
  readonly snapshots: SnapshotManager;
  readonly consistency: ConsistencyChecker;
  readonly disk: DiskWatch;
  readonly diskHealth: DiskHealth;
  readonly cpuHealth: CpuHealth;
  readonly damage: StoreDamage;
  readonly machines: RegionMachines;
  readonly inconsistencies: Subject<Inconsistency> = new Subject<Inconsistency>();
  readonly tasks: TaskWorkers;
  readonly ticks: TickDriver;
  readonly host: PeerHost;
  readonly flow: FlowControl;
  readonly #backlog: BacklogGate;
  readonly #deletions: RangeDeletions;
  readonly #options: StoreWiringOptions;
  readonly #storeId: number;
  readonly #startTimeMs: number;
  readonly #liveness: StoreLiveness;
  readonly #load: LoadReporter | undefined;
  readonly #pendingVotes = new PendingVotes();

  constructor(options: StoreWiringOptions) {
    const { config, ident, logger, logStore, runtime } = options;
    this.#options = options;
    this.#storeId = ident.storeId;
    this.#startTimeMs = runtime.clock.wallMs();
    const { loadScale = 1 } = config;
    this.#load = loadScale === 0 ? undefined : new LoadReporter(runtime, loadScale);
    const capacity = config.mailboxCapacity + controlReserve;
    this.raftMailbox = createMailbox('raft', capacity, { reserved: controlReserve });
    this.storeMailbox = createMailbox('store', capacity, { reserved: controlReserve });
    this.applyMailbox = createMailbox('apply', applyMailboxCapacity);
    this.schedulerMailbox = createMailbox('scheduler', capacity);
    this.slowWrites = { kv: this.#watchWrites('kv'), raft: this.#watchWrites('raft') };
    this.logWriter = new LogWriter({
      engine: logStore.engine,
      clock: runtime.clock,
      metrics: this.metrics,
      slowWrites: this.slowWrites.raft,
      maxPendingBytes: config.maxPendingLogBytes,
      // Callers wait to be answered, or for what the database is reading. A lone caller that waits for the log causes neither.
      hasOtherWork: () => this.applyMailbox.length > 0 || options.kvEngine.isReading === true,
      schedulerMarks: options.schedulerMarks,
      onPersisted: (effects) => this.raftWorker.complete(effects),
      onFailure: (cause) => options.onFailure('the raft database refused a write', cause),
    });
    this.#liveness = this.#createLiveness();
    this.raftWorker = this.#createRaftWorker();
    this.disk = new DiskWatch(options.diskSpace, config, logger, options.kvEngine.space);
    this.diskHealth = this.#watchDiskHealth();
    this.cpuHealth = this.#watchCpuHealth();
    this.damage = this.#watchDamage();
    this.consistency = this.#createConsistencyChecker();
    this.machines = new RegionMachines({
      kinds: options.machines ?? [],
      kvEngine: options.kvEngine,
      runtime,
      execute: (request) => this.execute(request),
      refusalToFollow: (regionId) => {
        const peer = this.raftWorker.peers.get(regionId);
        return peer && refusalOfSickFollower(peer);
      },
    });
    this.applyWorker = this.#createApplyWorker();
    this.snapshots = this.#createSnapshotManager();
    this.tasks = this.#spawnTasks();
    this.#deletions = new RangeDeletions((task) => this.tasks.region.schedule(task) === 'accepted', logger);
    this.schedulerWorker = new SchedulerWorker({
      client: options.schedulerClient,
      lineage: options.lineage,
      version: options.version,
      mayWrite: () => !this.disk.isFull,
      isDiskSick: () => this.diskHealth.isSick,
      runtime,
      logger,
      onDismissed: (cause) => options.onFailure('the scheduler knows this store no more', cause),
      onAnswer: (order) => {
        const peer = this.raftWorker.peers.get(order.regionId);
        if (peer !== undefined && isOrder(peer, order)) this.host.router.send(order.regionId, { type: 'order', order });
      },
      onSplit: (request, reply) => this.route(request.header?.regionId ?? 0, { type: 'raftCommand', request, reply }),
      onNoMember: ({ regionId, peerId, starts }, epoch) =>
        this.raftWorker.tell(regionId, { type: 'noMember', peerId, epoch, starts }),
      onVouched: (message, members) =>
        this.raftWorker.tell(message.regionId, { type: 'raftMessage', message, members }),
    });
    this.flow = this.#createFlowControl();
    this.#backlog = this.#createBacklogGate();
    this.ticks = this.#createTickDriver();
    this.host = this.#createHost();
    this.storeWorker = this.#createStoreWorker();
  }

  /** Brings a message from another store to its peer, or to the store worker where there is none. */
  deliver(message: raft_serverpb.RaftMessage): SendOutcome {
    this.metrics.raftMessagesReceived += 1;
    const fromStoreId = message.fromPeer?.storeId ?? 0;
    this.host.stopping.hear(message);
    if (message.extra?.type === raft_serverpb.ExtraMessageType.StoreAlive) {
      this.#liveness.alive(fromStoreId, message.extra.incarnation);
      return 'accepted';
    }
    this.#liveness.heard(fromStoreId);
    if (message.extra?.disk !== undefined) {
      this.diskHealth.hear(fromStoreId, message.extra.disk);
      return 'accepted';
    }
    if (message.extra?.cpu !== undefined) {
      this.cpuHealth.hear(fromStoreId, message.extra.cpu);
      return 'accepted';
    }
    this.flow.received(message);
    const outcome = this.host.router.send(message.regionId, { type: 'raftMessage', message });
    const final = outcome === 'notFound' ? this.storeMailbox.send({ type: 'storeRaftMessage', message }) : outcome;
    if (final !== 'accepted') this.metrics.raftMessagesDropped += 1;
    return final;
  }

  /** Tells the stores that share a region with this one that it is about to stop. */
  announceStop(): void {
    for (const message of this.host.stopping.announce(this.#neighbours())) this.host.send(message);
  }

  /** Sends a peer one of the store's own commands, and resolves with the result. */
  execute(request: raft_cmdpb.RaftCmdRequest): Promise<CommandResult> {
    return new Promise((resolve) => {
      this.route(request.header?.regionId ?? 0, { type: 'raftCommand', request, reply: replyOnce(resolve) });
    });
  }

  /** Hands a peer something that has to be answered, or answers why it cannot. */
  route(regionId: number, message: AnsweredMessage): void {
    const outcome = this.host.router.send(regionId, message);
    if (outcome === 'notFound') message.reply(failed(regionNotFound(regionId)));
    else if (outcome !== 'accepted') message.reply(failed(serverIsBusy(`the raft mailbox is ${outcome}`)));
  }

  /** As `Engine.findLoss`, for both databases. */
  findLoss(): Error | undefined {
    return this.#options.kvEngine.findLoss?.() ?? this.#options.raftEngine.findLoss?.();
  }

  /** Everything that is counted and measured, as of now. */
  metricsSnapshot(): StoreMetricsSnapshot {
    const peers = [...this.raftWorker.peers.values()];
    const { workerStats } = this.#options.schedulerClient;
    const workers = Object.values(this.tasks).map((worker: TaskWorker<never>) => [worker.name, worker.stats] as const);
    if (workerStats !== undefined) workers.push(['scheduler', workerStats]);
    const space = this.#options.kvEngine.space?.stats;
    return {
      ...this.metrics.counted(),
      raftMailboxLength: this.raftMailbox.length,
      storeMailboxLength: this.storeMailbox.length,
      applyMailboxLength: this.applyMailbox.length,
      schedulerMailboxLength: this.schedulerMailbox.length,
      pendingLogBytes: this.logWriter.pendingBytes,
      applyQueueBytes: this.host.applyQueue.bytes,
      ...this.flow.stats(),
      regionTasksPending: this.tasks.region.pending,
      diskFull: this.disk.isFull ? 1 : 0,
      diskSick: this.diskHealth.trouble === undefined ? 0 : 1,
      cpuStarved: this.cpuHealth.isStarved ? 1 : 0,
      ...this.damage.stats,
      damagedReplicas: peers.filter((peer) => peer.isDamaged).length,
      valueCacheHits: this.#options.kvEngine.valueCacheHits ?? 0,
      deletedBytes: space?.deletedBytes ?? 0,
      reclaimedBytes: space?.reclaimedBytes ?? 0,
      reclaimCompactions: space?.compactions ?? 0,
      kvWrittenBytes: space?.writtenBytes ?? 0,
      kvFlushedBytes: space?.flushedBytes ?? 0,
      kvRewrittenBytes: space?.rewrittenBytes ?? 0,
      kvEarlyFlushes: space?.earlyFlushes ?? 0,
      snapshotsSending: this.snapshots.sending,
      snapshotsReceiving: this.snapshots.receiving,
      snapshotsApplying: this.snapshots.applying,
      claimedRanges: this.host.reservedRegions.size,
      hibernatingPeers: this.raftWorker.sleepers,
      peerTicks: this.raftWorker.peerTicks,
      peers: peers.length,
      leaders: peers.filter((peer) => peer.isLeader).length,
      workers: Object.fromEntries(workers),
    };
  }

  #watchWrites(database: 'kv' | 'raft'): SlowWriteWatch {
    const { config, logger, runtime } = this.#options;
    return new SlowWriteWatch({ database, config, clock: runtime.clock, logger, metrics: this.metrics });
  }

  #watchDiskHealth(): DiskHealth {
    return new DiskHealth({
      ...this.#options,
      storeId: this.#storeId,
      mayWrite: () => !this.disk.isExhausted,
      neighbours: () => this.#neighbours(),
      send: (message) => this.host.send(message),
      onChange: () => {
        this.schedulerMailbox.send({ type: 'storeHeartbeat', stats: this.#storeStats() });
        if (!this.diskHealth.isSick) return;
        this.metrics.diskSicknesses += 1;
        this.logWriter.endWaits();
        this.raftWorker.wakeLeaders();
      },
    });
  }

  #watchCpuHealth(): CpuHealth {
    return new CpuHealth({
      ...this.#options,
      storeId: this.#storeId,
      neighbours: () => this.#neighbours(),
      send: (message) => this.host.send(message),
      onChange: () => {
        this.schedulerMailbox.send({ type: 'storeHeartbeat', stats: this.#storeStats() });
        if (!this.cpuHealth.isStarved) return;
        this.metrics.cpuStarvations += 1;
        this.raftWorker.wakeLeaders();
      },
    });
  }

  /** The stores that share a region with this one. */
  #neighbours(): Set<number> {
    const storeIds = new Set<number>();
    for (const { region } of this.raftWorker.peers.values())
      for (const { storeId } of region.peers) storeIds.add(storeId);
    storeIds.delete(this.#storeId);
    return storeIds;
  }

  #watchDamage(): StoreDamage {
    const { config, kvEngine, logger, runtime } = this.#options;
    return new StoreDamage({
      kvEngine,
      logger,
      metrics: this.metrics,
      runtime,
      scrubBytesPerSecond: config.scrubBytesPerSecond ?? 0,
      regionOf: (regionId) => this.host.regions.getById(regionId)?.region,
      onFound: () => this.raftWorker.wakeDamaged(),
      onResult: (result) => this.raftWorker.tell(result.regionId, { type: 'regionTaskDone', result }),
    });
  }

  #createLiveness(): StoreLiveness {
    const { config, runtime } = this.#options;
    const incarnation = runtime.random.fork('incarnation').integer(1, 2 ** 48);
    return new StoreLiveness({
      electionTicks: config.electionTicks,
      heartbeatTicks: config.heartbeatTicks,
      sendAlive: (storeId) => this.host.send(aliveMessage(this.#storeId, storeId, incarnation)),
      onLost: (storeId) => this.raftWorker.wakeRegionsOn(storeId),
      onFound: (storeId) => this.raftWorker.wakeForLaggardsOn(storeId),
    });
  }

  #createRaftWorker(): RaftWorker {
    return new RaftWorker({
      config: this.#options.config,
      clock: this.#options.runtime.clock,
      mailbox: this.raftMailbox,
      logWriter: this.logWriter,
      isDiskSick: () => this.diskHealth.isSick,
      onUnrouted: (_regionId, message) => {
        if (message.type !== 'raftMessage') return;
        this.storeMailbox.send({ type: 'storeRaftMessage', message: message.message, members: message.members });
      },
      flushMessages: () => this.#options.transport.flush?.(),
      onTick: (isLate) => {
        this.#liveness.tick(isLate);
        this.consistency.tick();
      },
      onLoopEnd: () => this.feeds.publish(),
    });
  }

  #createApplyWorker(): ApplyWorker {
    const { config, kvEngine, onFailure, runtime } = this.#options;
    return new ApplyWorker({
      storeId: this.#storeId,
      peerIdOf: (regionId) => this.raftWorker.peers.get(regionId)?.meta.id,
      kvEngine,
      clock: runtime.clock,
      timers: runtime.timers,
      metrics: this.metrics,
      slowWrites: this.slowWrites.kv,
      maxTrailingBytes: config.maxApplyQueueBytes,
      maxBatchBytes: config.maxApplyBatchBytes,
      syncEveryBytes: config.applySyncBytes,
      consistency: this.consistency,
      machines: this.machines,
      onResults: (results) => {
        this.raftWorker.complete(
          results.map((result) => ({ regionId: result.regionId, message: { type: 'applied', result } })),
        );
      },
      onMachineSettled: (regionId) => this.applyMailbox.send({ type: 'machineSettled', regionId }),
      onWriteFailure: (error) => onFailure('the kv database refused a write', error),
    });
  }

  #createConsistencyChecker(): ConsistencyChecker {
    const { config, kvEngine, logger, onFailure, runtime } = this.#options;
    const { peers } = this.raftWorker;
    return new ConsistencyChecker({
      config,
      runtime,
      kvEngine,
      logger,
      metrics: this.metrics,
      random: runtime.random,
      regionIds: () => peers.keys(),
      mayCompare: (regionId) => mayCompare(peers.get(regionId)),
      compare: (regionId) => this.raftWorker.tell(regionId, { type: 'comparisonDue' }),
      send: (message) => this.host.send(message),
      onSettled: (regionId, index, hash) => this.raftWorker.tell(regionId, { type: 'comparisonSettled', index, hash }),
      onInconsistency: (found) => {
        this.inconsistencies.next(found);
        if (!config.stopOnInconsistency) return;
        const what = `region ${found.regionId}: this replica differs from the others`;
        onFailure(what, new RaftStoreError('inconsistent', what));
      },
    });
  }

  #createSnapshotManager(): SnapshotManager {
    const { config, directory, runtime, transport } = this.#options;
    return new SnapshotManager({
      runtime,
      logger: this.#options.logger,
      config,
      metrics: this.metrics,
      transport: countingTransport(transport, this.metrics),
      directory,
      disk: this.disk,
      onSent: (regionId, toPeerId, outcome) => {
        this.feeds.snapshots.add({ type: outcome === 'delivered' ? 'sent' : 'sendFailed', regionId, toPeerId });
        this.raftWorker.tell(regionId, { type: 'snapshotStatus', toPeerId, outcome });
      },
      onReceived: (message) => {
        const index = message.message?.snapshot?.metadata?.index ?? 0;
        this.feeds.snapshots.add({ type: 'received', regionId: message.regionId, index });
        if (this.deliver(message) !== 'accepted') this.snapshots.release(message);
      },
    });
  }

  #createStoreWorker(): StoreWorker {
    return new StoreWorker({
      storeId: this.#storeId,
      kvEngine: this.#options.kvEngine,
      logger: this.#options.logger,
      snapshots: this.snapshots,
      regions: this.host.regions,
      pendingVotes: this.#pendingVotes,
      hasPeer: (regionId) => this.host.router.has(regionId),
      redispatch: (message, members) => {
        const known = members === undefined ? {} : { members };
        this.host.router.send(message.regionId, { type: 'raftMessage', message, ...known });
      },
      askSender: (message) => this.schedulerMailbox.send({ type: 'askSender', message }),
      createPeer: (regionId, meta) => this.host.addReplicated(regionId, meta),
      send: (message) => this.host.send(message),
      wantRange: (regionId) => this.host.router.sendControl(regionId, { type: 'rangeContested' }),
      gcSnapshots: (regionId, keys) => this.host.router.sendControl(regionId, { type: 'gcSnapshot', keys }),
      retryDeletions: () =>
        this.#deletions.retry(({ startKey, endKey }) => this.host.regions.overlapping(startKey, endKey).length > 0),
      regionWorkerStats: () => this.tasks.region.stats,
      disk: this.disk,
      storeHeartbeat: () => this.schedulerMailbox.send({ type: 'storeHeartbeat', stats: this.#storeStats() }),
    });
  }

  #spawnTasks(): TaskWorkers {
    const { config, directory, kvEngine, logStore, runtime, snapshotDirectory, taskWorkers } = this.#options;
    return spawnTaskWorkers({
      mode: taskWorkers ?? 'thread',
      runtime,
      logger: this.#options.logger,
      kvEngine,
      logStore,
      applied: this.applyWorker,
      directory,
      directoryPath: typeof snapshotDirectory === 'string' ? snapshotDirectory : undefined,
      capacity: config.taskQueueCapacity,
      deadlineMs: config.taskDeadlineMs,
      maxSnapshotBytesPerSecond: config.maxSnapshotBytesPerSecond,
      logGcIntervalMs: config.logGcIntervalMs,
      createTaskLife: this.#options.createTaskLife,
      onSplitCheckResult: (result) => this.raftWorker.tell(result.regionId, { type: 'splitCheckDone', result }),
      onRegionResult: (result) => this.damage.screen(result),
      onRegionTaskEnd: (task, failure) => this.#deletions.settle(task, failure),
    });
  }

  #createFlowControl(): FlowControl {
    const { config, kvEngine, runtime } = this.#options;
    return new FlowControl({
      storeId: this.#storeId,
      runtime,
      flow: kvEngine.flow,
      maxWaitingBytes: config.maxApplyQueueBytes,
      membersOfLed: (regionId) => {
        const peer = this.raftWorker.peers.get(regionId);
        return peer?.isLeader === true ? peer.region.peers : undefined;
      },
    });
  }

  #createBacklogGate(): BacklogGate {
    return new BacklogGate({
      flow: this.#options.kvEngine.flow,
      applyMailbox: this.applyMailbox,
      isLeader: (regionId) => this.raftWorker.peers.get(regionId)?.isLeader === true,
      onHeld: (bytes) => {
        this.host.applyQueue.bytes -= bytes;
      },
    });
  }

  #createTickDriver(): TickDriver {
    const { config, runtime } = this.#options;
    return new TickDriver({
      config,
      timers: runtime.timers,
      onTick: () => {
        this.diskHealth.tick();
        this.cpuHealth.tick();
        this.raftWorker.tick();
        this.slowWrites.kv.check();
        this.slowWrites.raft.check();
        this.#options.kvEngine.flow?.refresh();
        this.#backlog.review();
        this.disk.followLog(this.metrics.logBytes);
      },
      onStoreTick: (tick) => {
        // Not in a mailbox, whose worker may be waiting for the disk.
        if (tick === 'diskCheck') this.#checkDirectory();
        this.storeMailbox.sendControl({ type: 'storeTick', tick });
      },
    });
  }

  #checkDirectory(): void {
    const failure = this.findLoss() ?? this.#options.otherFailure?.();
    if (failure !== undefined) this.#options.onFailure('the store cannot keep its data', failure);
  }

  #createHost(): PeerHost {
    const { config, kvEngine, logStore, runtime, transport } = this.#options;
    const services = {
      storeId: this.#storeId,
      clusterId: this.#options.ident.clusterId,
      config,
      runtime,
      logger: this.#options.logger,
      kvEngine,
      logStore,
      logWriter: this.logWriter,
      metrics: this.metrics,
      snapshots: this.snapshots,
      liveness: this.#liveness,
      stopping: new StoppingStores(this.#storeId),
      consistency: this.consistency,
      disk: this.disk,
      diskHealth: this.diskHealth,
      cpuHealth: this.cpuHealth,
      damage: this.damage,
      machines: this.machines,
      scheduler: this.schedulerMailbox,
      feeds: this.feeds,
    };
    return createPeerHost(services, {
      transport: { send: (message) => transport.send(this.flow.withLimit(message)) },
      raftMailbox: this.raftMailbox,
      applyMailbox: this.#backlog,
      raftWorker: this.raftWorker,
      tasks: this.tasks,
      deletions: this.#deletions,
      pendingVotes: this.#pendingVotes,
    });
  }

  #storeStats(): schedulerpb.StoreStats {
    const { config } = this.#options;
    const room = this.disk.room;
    return schedulerpb.StoreStats.create({
      capacity: room?.capacityBytes ?? 0,
      available: room?.availableBytes ?? 0,
      address: this.#options.storeAddress,
      labels: this.#options.labels,
      diskId: room?.diskId,
      load: this.#load?.take(this.raftWorker.peers.values()),
      canMerge: true,
      regionMaxBytes: config.regionMaxBytes,
      grownRegionBytes: config.grownRegionBytes,
      storeId: this.#storeId,
      regionCount: this.raftWorker.peers.size,
      sendingSnapCount: this.snapshots.sending,
      receivingSnapCount: this.snapshots.receiving,
      applyingSnapCount: this.snapshots.applying,
      startTime: Math.floor(this.#startTimeMs / 1000),
      opLatencies: this.#latencies.take(),
      isBusy: this.disk.isFull || isUnfitToLead(this) || this.host.applyQueue.bytes >= config.maxApplyQueueBytes,
    });
  }
}
