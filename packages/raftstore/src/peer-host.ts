import { type Mailbox, Router } from '@flotilla/actor';
import type { Engine, RaftLogStore } from '@flotilla/engine';
import type { metapb, raft_cmdpb, raft_serverpb } from '@flotilla/protocol';
import { isInitialized, RegionTree } from '@flotilla/region';
import { assert, createElapsedClock, type Logger, type Runtime } from '@flotilla/runtime';
import type { ApplyMessage } from './apply/message.ts';
import type { ChangeFeeds } from './change-feeds.ts';
import type { RaftStoreConfig } from './config.ts';
import type { ConsistencyChecker } from './consistency/consistency-checker.ts';
import type { StoreDamage } from './damage/store-damage.ts';
import type { DiskWatch } from './disk/disk-watch.ts';
import type { StoreLiveness } from './hibernation/store-liveness.ts';
import type { LoadedRegion } from './load-regions.ts';
import type { RegionMachines } from './machine/region-machines.ts';
import type { StoreMetrics } from './metrics.ts';
import type { Peer } from './peer/peer.ts';
import type { NewPart, PeerContext } from './peer/peer-context.ts';
import type { SnapshotInstall } from './peer/snapshot-install.ts';
import { createAwaitingPeer, createLoadedPeer, createReplicatedPeer } from './peer-factory.ts';
import type { LogWriter } from './raft-worker/log-writer.ts';
import type { PeerMessage, RaftWorkerMessage } from './raft-worker/message.ts';
import type { RaftWorker } from './raft-worker/raft-worker.ts';
import { RegionSnapshots } from './region-snapshot.ts';
import { ignoreReply } from './reply.ts';
import type { SchedulerMessage } from './scheduler-worker/message.ts';
import type { SnapshotManager } from './snapshot/snapshot-manager.ts';
import { addPart, type PartHost } from './split/new-regions.ts';
import type { PendingVotes } from './split/pending-votes.ts';
import type { TaskWorkers } from './task-workers.ts';
import type { Transport } from './transport.ts';

/** The services that the host passes on to its peers unchanged. */
type SharedServices = Pick<
  PeerContext,
  | 'storeId'
  | 'clusterId'
  | 'config'
  | 'runtime'
  | 'logger'
  | 'kvEngine'
  | 'logStore'
  | 'logWriter'
  | 'metrics'
  | 'snapshots'
  | 'liveness'
  | 'consistency'
  | 'disk'
  | 'damage'
  | 'machines'
  | 'scheduler'
  | 'feeds'
>;

/** The parts of the store that its peers use. */
export interface PeerHostOptions extends SharedServices {
  readonly transport: Pick<Transport, 'send'>;
  readonly raftMailbox: Mailbox<RaftWorkerMessage>;
  readonly applyMailbox: Pick<Mailbox<ApplyMessage>, 'send'>;
  readonly raftWorker: RaftWorker;
  readonly tasks: TaskWorkers;
  readonly pendingVotes: PendingVotes;
  /** Receives an apply message that came too late to be applied, so that its commands can be answered. */
  readonly onUnapplied: (message: ApplyMessage) => void;
}

/** Creates, addresses and removes the peers of a store, and implements `PeerContext` for them. */
export class PeerHost implements PartHost {
  readonly storeId: number;
  readonly clusterId: number;
  readonly config: RaftStoreConfig;
  readonly runtime: Runtime;
  readonly leaseNowMs: () => number;
  readonly logger: Logger;
  readonly kvEngine: Engine;
  readonly logStore: RaftLogStore;
  readonly logWriter: LogWriter;
  readonly metrics: StoreMetrics;
  readonly snapshots: SnapshotManager;
  readonly regionSnapshots: RegionSnapshots;
  readonly liveness: StoreLiveness;
  readonly consistency: ConsistencyChecker;
  readonly disk: DiskWatch;
  readonly damage: StoreDamage;
  readonly machines: RegionMachines;
  readonly scheduler: Pick<Mailbox<SchedulerMessage>, 'send'>;
  readonly feeds: ChangeFeeds;
  readonly regions: RegionTree<{ readonly region: metapb.Region }> = new RegionTree();
  readonly claimedRegions: Map<number, metapb.Region> = new Map();
  readonly callJoiners: Set<number> = new Set();
  readonly applyQueue: { bytes: number } = { bytes: 0 };
  /** Addresses peers by region id: a region is known to exist before its message takes any room. */
  readonly router: Router<number, PeerMessage> = new Router();
  readonly #options: PeerHostOptions;
  readonly #openedAtMs: number;

  constructor(options: PeerHostOptions) {
    this.#options = options;
    this.storeId = options.storeId;
    this.clusterId = options.clusterId;
    this.config = options.config;
    this.runtime = options.runtime;
    this.leaseNowMs = createElapsedClock(options.runtime.clock);
    this.logger = options.logger;
    this.kvEngine = options.kvEngine;
    this.logStore = options.logStore;
    this.logWriter = options.logWriter;
    this.metrics = options.metrics;
    this.snapshots = options.snapshots;
    this.regionSnapshots = new RegionSnapshots(options.kvEngine, options.runtime, options.config);
    this.consistency = options.consistency;
    this.disk = options.disk;
    this.damage = options.damage;
    this.machines = options.machines;
    this.scheduler = options.scheduler;
    this.feeds = options.feeds;
    this.liveness = options.liveness;
    this.#openedAtMs = options.runtime.clock.monotonicMs();
  }

  quietTicks(): number {
    const { electionTicks, tickIntervalMs } = this.config;
    const openTicks = (this.runtime.clock.monotonicMs() - this.#openedAtMs) / tickIntervalMs;
    return Math.max(0, Math.ceil(electionTicks - openTicks));
  }

  /** Adds the peer of a region that was loaded from disk. */
  addLoaded(region: LoadedRegion): Peer {
    const peer = createLoadedPeer(this, region);
    this.#add(peer);
    return peer;
  }

  addPart(part: NewPart): void {
    addPart(this, part);
  }

  peerOf(regionId: number): Peer | undefined {
    return this.#options.raftWorker.peers.get(regionId);
  }

  replacePeer({ regionId }: Peer): void {
    this.router.unregister(regionId);
    this.#options.raftWorker.removePeer(regionId);
  }

  replayVote(regionId: number): void {
    const message = this.#options.pendingVotes.take(regionId);
    if (message !== undefined) this.router.send(regionId, { type: 'raftMessage', message });
  }

  /** Adds a peer that knows nothing yet but its id. */
  addReplicated(regionId: number, meta: metapb.Peer): void {
    this.#add(createReplicatedPeer(this, regionId, meta));
  }

  send(message: raft_serverpb.RaftMessage): void {
    if (this.#options.transport.send(message) === 'accepted') this.metrics.raftMessagesSent += 1;
    else this.#noteUnsent(message);
  }

  apply(message: ApplyMessage): void {
    const outcome = this.#options.applyMailbox.send(message);
    assert(outcome !== 'full', 'the apply mailbox holds two messages a peer');
    if (outcome === 'closed') this.#options.onUnapplied(message);
  }

  scheduleRegionTask(task: Parameters<PeerContext['scheduleRegionTask']>[0]): boolean {
    return this.#options.tasks.region.schedule(task) === 'accepted';
  }

  scheduleLogGc(task: Parameters<PeerContext['scheduleLogGc']>[0]): boolean {
    return this.#options.tasks.logGc.schedule(task) === 'accepted';
  }

  scheduleSplitCheck(task: Parameters<PeerContext['scheduleSplitCheck']>[0]): boolean {
    return this.#options.tasks.splitCheck.schedule(task) === 'accepted';
  }

  get isSplitCheckIdle(): boolean {
    return this.#options.tasks.splitCheck.pending === 0;
  }

  command(regionId: number, request: raft_cmdpb.RaftCmdRequest, reply = ignoreReply): void {
    this.router.send(regionId, { type: 'raftCommand', request, reply });
  }

  isMergeTarget(regionId: number): boolean {
    for (const { merge } of this.#options.raftWorker.peers.values()) if (merge?.target?.id === regionId) return true;
    return false;
  }

  mergeTargetOf(regionId: number): metapb.Region | undefined {
    return this.peerOf(regionId)?.merge?.target;
  }

  endMerged(regionId: number, merged: metapb.Region): void {
    this.peerOf(regionId)?.endMerged(merged);
  }

  reloadPeer(regionId: number, install: SnapshotInstall): void {
    const peer = this.#presentPeer(regionId);
    peer.abandon('the data of the peer are damaged');
    this.#options.raftWorker.removePeer(regionId);
    this.#options.raftWorker.addPeer(createAwaitingPeer(this, peer, install));
  }

  peerGone(regionId: number): void {
    const { isMerged, region } = this.#presentPeer(regionId);
    this.router.unregister(regionId);
    this.#options.raftWorker.removePeer(regionId);
    this.consistency.forget(regionId);
    this.claimedRegions.delete(regionId);
    // The data of a region that was merged belong to its neighbour.
    if (!isInitialized(region) || isMerged) return;
    this.consistency.dropData(region);
    this.feeds.regions.add({ type: 'destroyed', region });
    const { startKey, endKey } = region;
    const isScheduled = this.scheduleRegionTask({ type: 'destroy', regionId, startKey, endKey });
    // Data that no region owns are never read, and go when a region with their range is taken in or the store starts.
    if (!isScheduled) this.logger.warn('the data of a destroyed region were left behind', { regionId });
  }

  #presentPeer(regionId: number): Peer {
    const peer = this.peerOf(regionId);
    assert(peer !== undefined, 'a peer that speaks is among the peers of the store', { regionId });
    return peer;
  }

  #add(peer: Peer): void {
    const { raftMailbox, raftWorker } = this.#options;
    const { regionId } = peer;
    this.router.register(regionId, {
      send: (message) => raftMailbox.send({ type: 'peer', regionId, message }),
      sendControl: (message) => raftMailbox.sendControl({ type: 'peer', regionId, message }),
    });
    raftWorker.addPeer(peer);
  }

  /** The core has to know that its messages do not arrive, or it keeps its window full of them. */
  #noteUnsent(message: raft_serverpb.RaftMessage): void {
    this.metrics.raftMessagesDropped += 1;
    const toPeerId = message.toPeer?.id;
    if (toPeerId === undefined || message.isTombstone) return;
    this.#options.raftWorker.complete([{ regionId: message.regionId, message: { type: 'unreachable', toPeerId } }]);
  }
}
