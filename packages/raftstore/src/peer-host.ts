import { type Mailbox, Router } from '@flotilla/actor';
import type { metapb, raft_serverpb } from '@flotilla/protocol';
import { isInitialized, RegionTree } from '@flotilla/region';
import { assert, createElapsedClock } from '@flotilla/runtime';
import type { ApplyMessage } from './apply/message.ts';
import { failPending } from './fail-pending.ts';
import type { Peer } from './peer/peer.ts';
import type { StoreServices } from './peer/peer-context.ts';
import { createAwaitingPeer, createLoadedPeer, createReplicatedPeer } from './peer-factory.ts';
import type { PeerMessage, RaftWorkerMessage } from './raft-worker/message.ts';
import type { RaftWorker } from './raft-worker/raft-worker.ts';
import { RegionSnapshots } from './region-snapshot.ts';
import type { RangeDeletions } from './region-worker/range-deletions.ts';
import { ignoreReply } from './reply.ts';
import { CopySlots } from './snapshot/copy-slots.ts';
import { addPart, type PartHost } from './split/new-regions.ts';
import type { PendingVotes } from './split/pending-votes.ts';
import type { TaskWorkers } from './task-workers.ts';
import type { Transport } from './transport.ts';

/** The parts of the store that peers reach only through their host. */
export interface PeerHostOptions {
  readonly transport: Pick<Transport, 'send'>;
  readonly raftMailbox: Mailbox<RaftWorkerMessage>;
  readonly applyMailbox: Pick<Mailbox<ApplyMessage>, 'send'>;
  readonly raftWorker: RaftWorker;
  readonly tasks: TaskWorkers;
  readonly deletions: RangeDeletions;
  readonly pendingVotes: PendingVotes;
}

/** Creates, addresses and removes the peers of a store, and is their `PeerContext`. */
export interface PeerHost extends PartHost {
  /** Addresses peers by region id: a region is known to exist before its message takes any room. */
  readonly router: Router<number, PeerMessage>;
  /** Adds a peer that knows nothing yet but its id. */
  addReplicated(regionId: number, meta: metapb.Peer): void;
}

/** A host without peers, which passes `services` on to those that it will have. */
export function createPeerHost(services: StoreServices, options: PeerHostOptions): PeerHost {
  const { config, kvEngine, runtime } = services;
  const { applyMailbox, deletions, pendingVotes, raftMailbox, raftWorker, tasks } = options;
  const { peers } = raftWorker;
  const router = new Router<number, PeerMessage>();
  const openedAtMs = runtime.clock.monotonicMs();

  function add(peer: Peer): Peer {
    const { regionId } = peer;
    router.register(regionId, {
      send: (message) => raftMailbox.send({ type: 'peer', regionId, message }),
      sendControl: (message) => raftMailbox.sendControl({ type: 'peer', regionId, message }),
    });
    raftWorker.addPeer(peer);
    return peer;
  }

  function remove({ regionId }: Peer): void {
    router.unregister(regionId);
    raftWorker.removePeer(regionId);
  }

  function presentPeer(regionId: number): Peer {
    const peer = peers.get(regionId);
    assert(peer !== undefined, 'a peer that speaks is among the peers of the store', { regionId });
    return peer;
  }

  const host: PeerHost = {
    ...services,
    router,
    leaseNowMs: createElapsedClock(runtime.clock),
    regionSnapshots: new RegionSnapshots(kvEngine, runtime, config),
    regions: new RegionTree(),
    reservedRegions: new Map(),
    copySlots: new CopySlots(60 * config.electionTicks * config.tickIntervalMs),
    applyQueue: { bytes: 0 },

    addLoaded: (region) => add(createLoadedPeer(host, region)),
    addReplicated: (regionId, meta) => add(createReplicatedPeer(host, regionId, meta)),
    addPart: (part) => addPart(host, part),
    peerOf: (regionId) => peers.get(regionId),
    replacePeer: remove,

    scheduleRegionTask: (task) => deletions.schedule(task),
    deleteRange: (regionId, range) => deletions.delete(regionId, range),
    scheduleLogGc: (task) => tasks.logGc.schedule(task) === 'accepted',
    scheduleSplitCheck: (task) => tasks.splitCheck.schedule(task) === 'accepted',
    isSplitCheckIdle: () => tasks.splitCheck.pending === 0,

    mergeTargetOf: (regionId) => peers.get(regionId)?.merge?.target,
    endMerged: (regionId, merged) => peers.get(regionId)?.destruction.endMerged(merged),

    isMergeTarget(regionId) {
      for (const { merge } of peers.values()) if (merge?.target?.id === regionId) return true;
      return false;
    },

    quietTicks() {
      const { electionTicks, tickIntervalMs } = config;
      const openTicks = (runtime.clock.monotonicMs() - openedAtMs) / tickIntervalMs;
      return Math.max(0, Math.ceil(electionTicks - openTicks));
    },

    replayVote(regionId) {
      const message = pendingVotes.take(regionId);
      if (message !== undefined) router.send(regionId, { type: 'raftMessage', message });
    },

    send: (message) => send(services, options, message),

    apply(message) {
      const outcome = applyMailbox.send(message);
      assert(outcome !== 'full', 'the apply mailbox holds two messages a peer');
      if (outcome === 'closed') failPending([message], 'the store is closing');
    },

    command(regionId, request, reply = ignoreReply) {
      router.send(regionId, { type: 'raftCommand', request, reply });
    },

    reloadPeer(regionId, install) {
      const peer = presentPeer(regionId);
      peer.destruction.abandon('the data of the peer are damaged');
      raftWorker.removePeer(regionId);
      raftWorker.addPeer(createAwaitingPeer(host, peer, install));
    },

    peerGone(regionId) {
      const peer = presentPeer(regionId);
      remove(peer);
      cleanUpAfter(host, peer);
    },
  };
  return host;
}

function send(
  { metrics, stopping }: StoreServices,
  { raftWorker, transport }: PeerHostOptions,
  message: raft_serverpb.RaftMessage,
): void {
  if (transport.send(stopping.mark(message)) === 'accepted') {
    metrics.raftMessagesSent += 1;
    return;
  }
  metrics.raftMessagesDropped += 1;
  const toPeerId = message.toPeer?.id;
  if (toPeerId === undefined || message.isTombstone) return;
  // The core has to know that its messages do not arrive, or it keeps its window full of them.
  raftWorker.tell(message.regionId, { type: 'unreachable', toPeerId });
}

function cleanUpAfter(host: PeerHost, { destruction: { isMerged }, region, regionId }: Peer): void {
  host.consistency.forget(regionId);
  host.reservedRegions.delete(regionId);
  // The data of a region that was merged belong to its neighbour.
  if (!isInitialized(region) || isMerged) return;
  host.consistency.dropData(region);
  host.feeds.regions.add({ type: 'destroyed', region });
  host.deleteRange(regionId, region);
}
