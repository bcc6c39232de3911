import type { ActorHandler, Mailbox } from '@flotilla/actor';
import { type Clock, LateTicks, unreachable } from '@flotilla/runtime';
import type { RaftStoreConfig } from '../config.ts';
import { AwakePeers } from '../hibernation/awake-peers.ts';
import { hasLaggardOn } from '../hibernation/hibernation.ts';
import { wake } from '../hibernation/waking.ts';
import type { Peer } from '../peer/peer.ts';
import { failed, outcomeUnknown, regionNotFound } from '../region-error.ts';
import { answerIfOpen } from '../reply.ts';
import type { LogEffect, LogWriter } from './log-writer.ts';
import { type PeerMessage, type RaftWorkerMessage, wantsAnswer } from './message.ts';

/** The dependencies of the raft worker. */
export interface RaftWorkerOptions {
  readonly config: RaftStoreConfig;
  readonly clock: Clock;
  readonly mailbox: Mailbox<RaftWorkerMessage>;
  readonly logWriter: LogWriter;
  readonly isDiskSick: () => boolean;
  /** Takes a message for a region that has no peer here, for the store worker to look at. */
  readonly onUnrouted: (regionId: number, message: PeerMessage) => void;
  /** Sends this loop's messages at once, because the log write that follows may block the thread. */
  readonly flushMessages: () => void;
  /** Called at each tick, after the peers have had theirs. A late tick has to send its heartbeats out of turn. */
  readonly onTick: (isLate: boolean) => void;
  /** Called after each loop. */
  readonly onLoopEnd: () => void;
}

/**
 * The loop that all peers of a store share: handle what has arrived, in order, then take `Ready` once from each peer that
 * was touched, then write what all of them have to write as one batch.
 *
 * Messages to other stores leave while that batch is being written; what depends on it leaves when it is durable, as a
 * completion. Completions cannot be refused, so they do not wait in the mailbox but in a list of their own, whose length is
 * bounded by the work that is under way: one log write, one apply task a peer, the task workers' queues.
 */
export class RaftWorker implements ActorHandler<RaftWorkerMessage> {
  readonly #options: RaftWorkerOptions;
  readonly #peers = new Map<number, Peer>();
  readonly #touched = new Set<Peer>();
  readonly #ticking: AwakePeers;
  readonly #lateTicks: LateTicks;
  #completions: LogEffect[] = [];
  #inHand: readonly RaftWorkerMessage[] = [];
  #isTickQueued = false;
  #areCompletionsAnnounced = false;

  constructor(options: RaftWorkerOptions) {
    this.#options = options;
    this.#ticking = new AwakePeers(options.config);
    this.#lateTicks = new LateTicks(options.config);
  }

  /** How many peers hibernate. */
  get sleepers(): number {
    return this.#ticking.asleep.size;
  }

  /** Ticks of single peers since the store was opened. */
  get peerTicks(): number {
    return this.#ticking.peerTicks;
  }

  /** Peers by region id. */
  get peers(): ReadonlyMap<number, Peer> {
    return this.#peers;
  }

  addPeer(peer: Peer): void {
    this.#peers.set(peer.regionId, peer);
    this.#ticking.add(peer);
    this.tell(peer.regionId, { type: 'start' });
  }

  removePeer(regionId: number): void {
    const peer = this.#peers.get(regionId);
    if (peer !== undefined) {
      this.#touched.delete(peer);
      this.#ticking.delete(peer);
    }
    this.#peers.delete(regionId);
  }

  /** Lets every peer tick; a tick that is still waiting stands for this one too. */
  tick(): void {
    if (this.#isTickQueued) return;
    this.#isTickQueued = this.#options.mailbox.sendControl({ type: 'tick' }) === 'accepted';
  }

  /** Brings in the outcome of work that was under way. Never refused. */
  complete(effects: readonly LogEffect[]): void {
    for (const effect of effects) this.#completions.push(effect);
    this.#announce();
  }

  /** As {@link complete}, for one message to one peer. */
  tell(regionId: number, message: PeerMessage): void {
    this.complete([{ regionId, message }]);
  }

  /**
   * Waits when too many log bytes are queued behind the current write. The mailbox then fills up, which pushes back on senders.
   * On a sick disk the peers refuse entries instead.
   */
  handleBatch(messages: readonly RaftWorkerMessage[]): void | Promise<void> {
    const { config, flushMessages, isDiskSick, logWriter, onLoopEnd } = this.#options;
    this.#inHand = messages;
    for (const message of messages) this.#dispatch(message);
    let writers = 0;
    let isReplicated = false;
    for (const peer of this.#touched) {
      peer.handleReady();
      // A sole replica has no acknowledgements to handle while the disk writes.
      if (peer.region.peers.length > 1) writers += peer.proposals.length + peer.writes.waiting;
      isReplicated ||= peer.region.peers.length !== 1;
      if (this.#ticking.asleep.has(peer)) this.#ticking.settle(peer);
    }
    this.#touched.clear();
    flushMessages();
    logWriter.noteWriters(writers);
    // Only a thread that runs can hand regions over, and say why.
    if (isReplicated && config.diskStallMs !== 0) logWriter.keepThreadFree();
    logWriter.flush();
    onLoopEnd();
    if (this.#completions.length > 0) this.#announce();
    this.#inHand = [];
    return logWriter.pendingBytes > config.maxPendingLogBytes && !isDiskSick() ? logWriter.whenIdle() : undefined;
  }

  /** Answers what waits in every peer, and in the batch that a failure cut off, because the store closes or has failed. */
  abandon(reason: string): void {
    for (const peer of this.#peers.values()) peer.destruction.abandon(reason);
    for (const message of this.#inHand) {
      if (message.type !== 'peer' || !wantsAnswer(message.message)) continue;
      answerIfOpen(message.message.reply, failed(outcomeUnknown(reason)));
    }
  }

  /** A store is lost, or was restarted: wakes the peers of its regions, which elect another leader if theirs was there. */
  wakeRegionsOn(storeId: number): void {
    this.#wakeWhere(
      (peer) => peer.region.peers.some((member) => member.storeId === storeId),
      (peer) => peer.leader?.storeId === storeId,
    );
  }

  /** Has the followers of a store's leaders act as if they had heard nothing for an election timeout. */
  suspectLeadersOn(storeId: number): void {
    const follows = (peer: Peer): boolean => !peer.isLeader && peer.leader?.storeId === storeId;
    this.#wakeWhere(follows, follows);
    for (const peer of this.#peers.values()) if (follows(peer)) peer.node.suspectLeader();
  }

  /**
   * A store that was silent is heard again: wakes the leaders whose members there lack something. A learner, or a peer that
   * knows nothing yet, would never ask for it.
   */
  wakeForLaggardsOn(storeId: number): void {
    this.#wakeWhere((peer) => hasLaggardOn(peer, storeId));
  }

  /** Wakes the replicas whose data are damaged, so that they give up leadership and are rebuilt. */
  wakeDamaged(): void {
    this.#wakeWhere((peer) => peer.isDamaged);
  }

  /** Wakes the leaders, so that they hand over. */
  wakeLeaders(): void {
    this.#wakeWhere((peer) => peer.isLeader);
  }

  #wakeWhere(matches: (peer: Peer) => boolean, isLeaderLost: (peer: Peer) => boolean = () => false): void {
    for (const peer of [...this.#ticking.asleep]) {
      if (!matches(peer)) continue;
      wake(peer, isLeaderLost(peer));
      this.#ticking.settle(peer);
      this.#touched.add(peer);
    }
  }

  #announce(): void {
    if (this.#areCompletionsAnnounced) return;
    this.#areCompletionsAnnounced = this.#options.mailbox.sendControl({ type: 'completions' }) === 'accepted';
  }

  #dispatch(message: RaftWorkerMessage): void {
    switch (message.type) {
      case 'peer':
        this.#handle(message.regionId, message.message);
        return;
      case 'tick':
        this.#handleTick();
        return;
      case 'completions':
        this.#handleCompletions();
        return;
      default:
        unreachable(message, 'raft worker message');
    }
  }

  #handleTick(): void {
    const isLate = this.#lateTicks.note(this.#options.clock.monotonicMs());
    this.#isTickQueued = false;
    this.#ticking.tick(this.#touched, isLate);
    this.#options.onTick(isLate);
  }

  #handleCompletions(): void {
    this.#areCompletionsAnnounced = false;
    const completions = this.#completions;
    this.#completions = [];
    for (const { regionId, message } of completions) this.#handle(regionId, message);
  }

  #handle(regionId: number, message: PeerMessage): void {
    const peer = this.#peers.get(regionId);
    if (peer === undefined) {
      if (wantsAnswer(message)) message.reply(failed(regionNotFound(regionId)));
      else this.#options.onUnrouted(regionId, message);
      return;
    }
    peer.handle(message);
    this.#touched.add(peer);
    this.#ticking.settle(peer);
  }
}
