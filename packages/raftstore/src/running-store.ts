import { type Actor, type Mailbox, type SendOutcome, startActor } from '@flotilla/actor';
import { DamageError, dataKey } from '@flotilla/engine';
import type { errorpb, flotillapb, raft_cmdpb, raft_serverpb } from '@flotilla/protocol';
import { raft_cmdpb as cmd } from '@flotilla/protocol';
import type { Logger } from '@flotilla/runtime';
import { BehaviorSubject, type Observable } from 'rxjs';
import { adminCommand } from './admin-command.ts';
import { beginStoreBackupSnapshot, type StoreBackupSnapshot } from './backup/store-backup-snapshot.ts';
import { WriteGate } from './backup/write-gate.ts';
import { catchUp } from './catch-up.ts';
import type { LeadershipChange, RegionChange, SnapshotEvent, SplitChange } from './change-feeds.ts';
import type { CommandResult } from './command-result.ts';
import type { Inconsistency } from './consistency/inconsistency.ts';
import { drainLeaders } from './drain-leaders.ts';
import { failPending } from './fail-pending.ts';
import { type LeaderViewOutcome, type ViewCalls, viewAsLeader } from './leader-view.ts';
import type { LoadedRegion } from './load-regions.ts';
import { readLog } from './log-reader.ts';
import type { SubscribeOutcome } from './machine/region-machines.ts';
import type { StoreMetricsSnapshot } from './metrics.ts';
import { computeHashCommand } from './peer/consistency-check.ts';
import type { Peer } from './peer/peer.ts';
import { regionStatusOf } from './peer/region-report.ts';
import { purgeLog } from './purge/purge-log.ts';
import type { PurgeParts } from './purge/purge-parts.ts';
import { PurgeRuns } from './purge/purge-runs.ts';
import type { RaftStore, SplitOrder, StoreHealth } from './raft-store.ts';
import { dataDamaged, failed, regionNotFound, serverIsBusy, storeStopped } from './region-error.ts';
import { type ReplicaViewOutcome, viewAsReplica } from './replica-view.ts';
import { type Reply, replyOnce } from './reply.ts';
import type { SnapshotReceiver } from './snapshot/snapshot-receiver.ts';
import { countingReceiver } from './snapshot/snapshot-traffic.ts';
import { SoleReplicaReads } from './sole-replica-reads.ts';
import { type RaftStoreError, toStoreError } from './store-error.ts';
import type { ConsistencyOutcome } from './store-handle.ts';
import { StoreWiring, type StoreWiringOptions } from './store-wiring.ts';
import { type KeysWrittenSince, keysWrittenSince } from './written-keys.ts';

/** The options of a running store. */
export type RunningStoreOptions = Omit<StoreWiringOptions, 'logger' | 'onFailure'>;

/** The life of one store: its actors start, serve and end together. */
export class RunningStore implements RaftStore {
  readonly storeId: number;
  readonly clusterId: number;
  readonly health: BehaviorSubject<StoreHealth> = new BehaviorSubject<StoreHealth>({ status: 'serving' });
  readonly leadershipChanges: Observable<readonly LeadershipChange[]>;
  readonly inconsistencies: Observable<Inconsistency>;
  readonly regionChanges: Observable<readonly RegionChange[]>;
  readonly splits: Observable<readonly SplitChange[]>;
  readonly snapshotEvents: Observable<readonly SnapshotEvent[]>;
  readonly #options: RunningStoreOptions;
  readonly #keysWrittenSince: KeysWrittenSince = (...query) =>
    keysWrittenSince(this.#wiring.raftWorker.peers, ...query);
  readonly #logger: Logger;
  readonly #actors: Actor<never>[] = [];
  readonly #wiring: StoreWiring;
  readonly #writeGate: WriteGate;
  /** A request looks at its region several times. */
  readonly #viewCalls = new WeakMap<Peer, ViewCalls>();
  readonly #soleReads: SoleReplicaReads;
  readonly #reclaiming = new AbortController();
  readonly #purgeParts: PurgeParts;
  readonly #purges: PurgeRuns;
  #closing: Promise<void> | undefined;

  constructor(options: RunningStoreOptions) {
    const { ident, runtime } = options;
    this.#options = options;
    this.storeId = ident.storeId;
    this.clusterId = ident.clusterId;
    this.#logger = runtime.logger.child({ storeId: ident.storeId });
    this.#writeGate = new WriteGate(runtime.timers);
    this.#soleReads = new SoleReplicaReads(runtime);
    this.#wiring = new StoreWiring({
      ...options,
      logger: this.#logger,
      onFailure: (what, cause) => this.#fail(what, cause),
    });
    this.#purgeParts = { ...options, wiring: this.#wiring, signal: this.#reclaiming.signal };
    this.#purges = new PurgeRuns(this.#purgeParts);
    const { feeds } = this.#wiring;
    this.leadershipChanges = feeds.leadership.changes;
    this.regionChanges = feeds.regions.changes;
    this.splits = feeds.splits;
    this.snapshotEvents = feeds.snapshots.changes;
    this.inconsistencies = this.#wiring.inconsistencies;
  }

  /** Finds out whether there is room to write, before anybody writes. */
  checkDisk(): Promise<void> {
    return this.#wiring.disk.measure();
  }

  /** Starts the actors, then the peers, then the ticks. */
  start(regions: readonly LoadedRegion[]): void {
    const { maxMessagesPerLoop } = this.#options.config;
    const wiring = this.#wiring;
    this.#startActor('raft', wiring.raftMailbox, wiring.raftWorker, maxMessagesPerLoop);
    this.#startActor('apply', wiring.applyMailbox, wiring.applyWorker, maxMessagesPerLoop);
    this.#startActor('store', wiring.storeMailbox, wiring.storeWorker, maxMessagesPerLoop);
    this.#startActor('scheduler', wiring.schedulerMailbox, wiring.schedulerWorker, maxMessagesPerLoop);
    for (const region of regions) wiring.host.addLoaded(region);
    wiring.flow.start();
    wiring.damage.start();
    wiring.ticks.start();
    this.#options.kvEngine.space?.reclaim({
      runtime: { ...this.#options.runtime, logger: this.#logger },
      disk: wiring.disk,
      signal: this.#reclaiming.signal,
    });
    this.#logger.info('the store is open', { clusterId: this.clusterId, regions: regions.length });
  }

  execute(request: raft_cmdpb.RaftCmdRequest): Promise<CommandResult> {
    return new Promise((resolve) => this.submit(request, resolve));
  }

  submit(request: raft_cmdpb.RaftCmdRequest, hear: (result: CommandResult) => void): void {
    this.#submit(request, replyOnce(hear), true);
  }

  #submit(request: raft_cmdpb.RaftCmdRequest, reply: Reply, mayPostpone: boolean): void {
    if (this.health.value.status !== 'serving') {
      const regionId = request.header?.regionId;
      reply(failed(this.#failureRefusal(regionId) ?? this.#stoppedRefusal(regionId)));
      return;
    }
    if (this.#options.isDetached === true) {
      reply(failed(serverIsBusy('the store waits for its scheduler')));
      return;
    }
    const peer = this.#wiring.raftWorker.peers.get(request.header?.regionId ?? 0);
    const read = this.#soleReads.run(peer, request);
    if (read !== undefined) reply(read);
    else if (!mayPostpone || !this.#soleReads.postpone(peer, request, () => this.#submit(request, reply, false)))
      this.#wiring.flow.admit(request, reply, () => this.#route(request, reply));
  }

  /** The answer of a store that does not serve. One that the scheduler has dismissed never will, so its callers are sent elsewhere. */
  #stoppedRefusal(regionId = 0): errorpb.Error {
    const health = this.health.value;
    const isDismissed = health.status === 'failed' && ['storeRemoved', 'storeOutdated'].includes(health.error.code);
    return isDismissed ? regionNotFound(regionId) : serverIsBusy(`the store is ${health.status}`);
  }

  /** The answer of a store whose failure concerns its callers. After damage or a loss, those of a sole replica must not wait for a recovery. */
  #failureRefusal(regionId = 0): errorpb.Error | undefined {
    const health = this.health.value;
    if (health.status !== 'failed') return undefined;
    const { error } = health;
    const region = this.#wiring.raftWorker.peers.get(regionId)?.region;
    if (error.code === 'filesLost' && region?.peers.length === 1) return dataDamaged(error, region);
    if (isToldToCallers(error)) return storeStopped(error, regionId);
    if (error.code !== 'corrupted' || region === undefined) return undefined;
    // A compaction that meets the damage first makes LevelDB refuse the next write, with an error of its own.
    return dataDamaged(error.cause instanceof DamageError ? error.cause : error, region);
  }

  #route(request: raft_cmdpb.RaftCmdRequest, reply: Reply): void {
    const receivedAtMs = this.#options.runtime.clock.monotonicMs();
    const regionId = request.header?.regionId ?? 0;
    const message = { type: 'raftCommand', request, reply, receivedAtMs } as const;
    if (this.#writeGate.stops(request)) this.#writeGate.keep(() => this.#wiring.route(regionId, message));
    else this.#wiring.route(regionId, message);
  }

  beginBackupSnapshot(holdMs: number): StoreBackupSnapshot {
    const wiring = this.#wiring;
    return beginStoreBackupSnapshot({
      peers: wiring.raftWorker.peers,
      kinds: wiring.machines.kinds,
      kvEngine: this.#options.kvEngine,
      gate: this.#writeGate,
      holdMs,
      execute: (request) => wiring.execute(request),
    });
  }

  splitRegion({ regionId, regionEpoch, splitKeys }: SplitOrder): Promise<CommandResult> {
    return new Promise((resolve) => {
      const reply = replyOnce(resolve);
      if (this.health.value.status !== 'serving') reply(failed(this.#stoppedRefusal(regionId)));
      else this.#wiring.route(regionId, { type: 'splitRegion', regionEpoch, splitKeys, reply });
    });
  }

  leaderView(header: raft_cmdpb.RaftRequestHeader): LeaderViewOutcome {
    const peer = this.#servingPeer(header.regionId);
    if (peer === undefined) {
      return { type: 'refused', error: this.#failureRefusal(header.regionId) ?? regionNotFound(header.regionId) };
    }
    return viewAsLeader(peer, header, this.#wiring.host, this.#viewCalls.get(peer) ?? this.#newViewCalls(peer));
  }

  #newViewCalls(peer: Peer): ViewCalls {
    const { machines, raftWorker } = this.#wiring;
    const calls: ViewCalls = {
      confirmAtOnce: () => this.#soleReads.admits(peer),
      getMany: (family, keys) => this.#options.kvEngine.getMany(keys.map((key) => dataKey(family, key))),
      keysWrittenSince: this.#keysWrittenSince,
      readLog: (since, maxBytes) =>
        readLog(raftWorker.peers, peer, since, maxBytes, machines.get(peer.regionId)?.recentWrites),
      openSnapshot: (startKey, endKey) => peer.context.regionSnapshots.open(peer.region, peer.flow, startKey, endKey),
      announceApplied: () => raftWorker.tell(peer.regionId, { type: 'commitAwaited' }),
    };
    this.#viewCalls.set(peer, calls);
    return calls;
  }

  replicaView(header: raft_cmdpb.RaftRequestHeader): ReplicaViewOutcome {
    const peer = this.#options.isDetached === true ? undefined : this.#servingPeer(header.regionId);
    return peer === undefined
      ? { type: 'refused', error: regionNotFound(header.regionId) }
      : viewAsReplica(peer, header);
  }

  #servingPeer(regionId: number): Peer | undefined {
    const peer = this.health.value.status === 'serving' ? this.#wiring.raftWorker.peers.get(regionId) : undefined;
    return peer?.isDestroying === false ? peer : undefined;
  }

  suspect(storeId: number): void {
    if (this.health.value.status !== 'serving' || this.#options.config.leaseReads) return;
    this.#wiring.raftWorker.suspectLeadersOn(storeId);
  }

  deliver(message: raft_serverpb.RaftMessage): SendOutcome {
    return this.#wiring.deliver(message);
  }

  async receiveSnapshot(message: raft_serverpb.RaftMessage): Promise<SnapshotReceiver> {
    return countingReceiver(this.#wiring.snapshots.receive(message), this.#wiring.metrics);
  }

  subscribe(key: Uint8Array, payload: Uint8Array): SubscribeOutcome {
    if (this.health.value.status === 'serving') return this.#wiring.machines.subscribe(key, payload);
    return { type: 'refused', error: this.#failureRefusal() ?? this.#stoppedRefusal() };
  }

  status(regionId?: number): readonly flotillapb.RegionStatus[] {
    const { peers } = this.#wiring.raftWorker;
    if (regionId === undefined) return [...peers.values()].map(regionStatusOf);
    const peer = peers.get(regionId);
    return peer === undefined ? [] : [regionStatusOf(peer)];
  }

  async checkConsistency(regionId: number): Promise<ConsistencyOutcome> {
    const peer = this.#wiring.raftWorker.peers.get(regionId);
    const { response } = await this.execute(computeHashCommand(regionId, peer));
    const error = response.header?.error;
    if (error !== undefined) return { type: 'refused', error };
    await this.#wiring.consistency.whenComputed(regionId);
    const hash = this.regionHash(regionId);
    return hash === undefined ? { type: 'refused', error: regionNotFound(regionId) } : { type: 'hashed', hash };
  }

  regionHash(regionId: number): flotillapb.RegionHash | undefined {
    return this.#wiring.consistency.newest(regionId);
  }

  metrics(): StoreMetricsSnapshot {
    return this.#wiring.metricsSnapshot();
  }

  diskTrouble(): flotillapb.DiskTrouble | undefined {
    return this.#wiring.diskHealth.trouble;
  }

  cpuShortage(): flotillapb.CpuShortage | undefined {
    return this.#wiring.cpuHealth.shortage;
  }

  announceStop(): void {
    if (this.health.value.status === 'serving') this.#wiring.announceStop();
  }

  async catchUp(limit: AbortSignal, beforeCompaction?: () => Promise<void>): Promise<void> {
    const signal = AbortSignal.any([limit, this.#reclaiming.signal]);
    if (!signal.aborted) await catchUp({ ...this.#options, wiring: this.#wiring, signal }, beforeCompaction);
  }

  purgeLog(header: raft_cmdpb.RaftRequestHeader): Promise<flotillapb.PurgeRegionResponse> {
    return purgeLog(this.#purgeParts, header);
  }

  purgeFiles(request: flotillapb.PurgeFilesRequest): flotillapb.PurgeFilesResponse {
    return this.#purges.ask(request);
  }

  settleMachines(signal: AbortSignal): Promise<unknown> | undefined {
    if (this.health.value.status !== 'serving') return undefined;
    const { machines, raftWorker } = this.#wiring;
    const work = [...raftWorker.peers.values()].flatMap(
      ({ leadership, regionId }) => (leadership && machines.get(regionId)?.beforeStop(leadership, signal)) ?? [],
    );
    return work.length === 0 ? undefined : Promise.allSettled(work);
  }

  transferLeadershipAway(signal: AbortSignal): Promise<void> {
    const { config, runtime } = this.#options;
    return drainLeaders({
      peers: () => this.#wiring.raftWorker.peers.values(),
      transfer: (peer, toPeerId) => this.#transfer(peer, toPeerId),
      changes: this.leadershipChanges,
      timers: runtime.timers,
      config,
      signal,
    });
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    const hasFailed = this.health.value.status === 'failed';
    if (!hasFailed) this.health.next({ status: 'closing' });
    this.#wiring.ticks.stop();
    this.#wiring.cpuHealth.close();
    this.#wiring.damage.stop();
    this.#reclaiming.abort();
    this.#wiring.machines.endSubscriptions();
    this.#wiring.schedulerWorker.close();
    this.#wiring.flow.close();
    this.#writeGate.close();
    const reason = 'the store is closing';
    await this.#wiring.snapshots.close();
    for (const actor of this.#actors) failPending(await actor.stop(), reason);
    this.#wiring.machines.close();
    await this.#wiring.machines.filesWritten();
    await this.#wiring.consistency.close();
    await this.#options.version.close();
    await this.#wiring.host.regionSnapshots.close();
    await this.#wiring.logWriter.drain();
    this.#wiring.applyWorker.abandon(reason);
    this.#wiring.raftWorker.abandon(reason);
    const { logGc, region, splitCheck } = this.#wiring.tasks;
    await Promise.all([region.close(), logGc.close(), splitCheck.close(), this.#purges.running]);
    if (!hasFailed) {
      try {
        await this.#wiring.applyWorker.checkpoint();
      } catch (error) {
        this.#fail('the kv database refused the last write', error);
      }
    }
    this.#wiring.feeds.complete();
    this.#wiring.inconsistencies.complete();
    if (this.health.value.status === 'closing') this.health.next({ status: 'closed' });
    this.health.complete();
  }

  /** Stops at once, and says so: after a failed write nobody knows what is on the disk, and nothing may be acknowledged. */
  #fail(what: string, cause: unknown): void {
    if (this.health.value.status === 'failed') return;
    // In a directory that is gone, the failure that comes first would look like damage or a bad disk.
    const error = toStoreError(what, this.#wiring.findLoss() ?? cause);
    this.#logger.fatal('the store has to stop', { error });
    this.health.next({ status: 'failed', error });
    this.#wiring.ticks.stop();
    this.#wiring.cpuHealth.close();
    this.#reclaiming.abort();
    void this.#abandon(`the store has failed (${isToldToCallers(error) ? error.message : error.code})`);
    this.#options.onFatal?.(error);
  }

  async #abandon(reason: string): Promise<void> {
    this.#wiring.flow.close();
    this.#writeGate.close();
    this.#wiring.machines.endSubscriptions();
    for (const actor of this.#actors) failPending(await actor.stop(), reason);
    this.#wiring.machines.close();
    this.#wiring.applyWorker.abandon(reason);
    this.#wiring.raftWorker.abandon(reason);
  }

  #startActor<Message>(
    name: string,
    mailbox: Mailbox<Message>,
    handler: { handleBatch(batch: readonly Message[]): void | Promise<void> },
    maxBatch: number,
  ): void {
    const { timers } = this.#options.runtime;
    const actor = startActor<Message>({
      name,
      mailbox,
      handler,
      timers,
      maxBatch,
      onFailure: ({ cause, waiting }) => {
        failPending(waiting, 'the store has failed');
        this.#fail(`the ${name} worker failed`, cause);
      },
    });
    this.#actors.push(actor as unknown as Actor<never>);
  }

  #transfer(peer: Peer, toPeerId: number): void {
    const target = peer.findPeer(toPeerId);
    const { regionId, meta, region } = peer;
    const { TransferLeader: cmdType } = cmd.AdminCmdType;
    const admin = { cmdType, transferLeader: { peer: target } };
    this.#wiring.host.command(regionId, adminCommand({ regionId, peer: meta, regionEpoch: region.regionEpoch }, admin));
  }
}

/** The messages of other failures may hold keys, which not every caller may see. */
function isToldToCallers({ code }: RaftStoreError): boolean {
  return code === 'filesLost' || code === 'tooManyOpenFiles';
}
