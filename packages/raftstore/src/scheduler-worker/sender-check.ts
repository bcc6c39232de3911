import type { metapb, raft_serverpb } from '@flotilla/protocol';
import { epochOf, findPeer, findPeerOnStore } from '@flotilla/region';
import { Deadline, type Logger, type Runtime } from '@flotilla/runtime';
import type { RegionWithLeader, SchedulerClient } from '@flotilla/scheduler-client';
import { isVoteRequest } from '../peer/incoming-message.ts';

/** The dependencies of checking senders. */
export interface SenderCheckOptions {
  readonly client: SchedulerClient;
  readonly runtime: Runtime;
  readonly logger: Logger;
  /** Takes a message again, with the members of its region as the scheduler knows them: its sender is among them. */
  readonly onVouched: (message: raft_serverpb.RaftMessage, members: readonly metapb.Peer[]) => void;
}

/** An answer that takes longer than this has failed; whoever is a member sends again. */
const askTimeoutMs = 5000;
/** The most requests under way. Real new members are few, but there may be any number of bogus messages. */
const maxAsks = 16;
/** Senders whose refusals are counted, so that the log tells of each only now and then. */
const maxCounted = 1024;
/** A new member may send messages before the scheduler knows it, but not this many times. */
const patience = 8;
/** How far a sender's `confVer` may be ahead of the scheduler's. A joint change counts once for each peer that it changes. */
const maxUnreportedChanges = 16;

/**
 * Asks the scheduler about raft messages between peers that this store does not know as members of a region: it may have missed
 * that they were added, or the sender may be faulty, of another age, or not of this cluster at all. Until the scheduler names
 * both, the message changes nothing here. The exception is a vote request after a split or a membership change that was not reported:
 * only a leader can report it, and the region may need that vote to elect one.
 */
export class SenderCheck {
  readonly #options: SenderCheckOptions;
  readonly #underWay = new Map<string, Deadline>();
  readonly #refusals = new Map<string, number>();
  #isClosed = false;

  constructor(options: SenderCheckOptions) {
    this.#options = options;
  }

  /** Asks, unless many are asking, or the same is being asked. A message that gets no answer is dropped: raft sends again. */
  async ask(message: raft_serverpb.RaftMessage): Promise<void> {
    const name = `${message.regionId} ${message.fromPeer?.id} ${message.toPeer?.id}`;
    if (this.#isClosed || this.#underWay.size >= maxAsks || this.#underWay.has(name)) return;
    const { onVouched, runtime } = this.#options;
    using deadline = new Deadline(runtime, { timeoutMs: askTimeoutMs });
    this.#underWay.set(name, deadline);
    try {
      const { members, isFinal } = await this.#judge(message, deadline.signal);
      if (this.#isClosed) return;
      if (members === undefined) {
        this.#refuse(name, message, isFinal);
        return;
      }
      this.#refusals.delete(name);
      onVouched(message, members);
    } catch {
      // Without the scheduler nobody can tell; the region's known members go on among themselves.
    } finally {
      this.#underWay.delete(name);
    }
  }

  close(): void {
    this.#isClosed = true;
    for (const deadline of this.#underWay.values()) deadline.end();
  }

  async #judge(message: raft_serverpb.RaftMessage, signal: AbortSignal): Promise<SenderVerdict> {
    const { client } = this.#options;
    const found = await client.getRegionById(message.regionId, signal);
    if (found !== undefined) return judgeSender(message, found);
    // A split may not have been reported yet: its new regions are where the old one was.
    const parent = await client.getRegion(message.startKey, signal);
    const { fromPeer, toPeer, message: raft } = message;
    const isElection = fromPeer !== undefined && toPeer !== undefined && raft !== undefined && isVoteRequest(raft);
    if (parent !== undefined || !isElection) return judgeNewRegion(message, parent);
    // Only the other part of a split was reported. The scheduler hears of this part once it has a leader, so any of its stores may ask for votes.
    const isOfCluster = (await client.getStore(fromPeer.storeId, signal)) !== undefined;
    return { members: isOfCluster ? [fromPeer, toPeer] : undefined, isFinal: true };
  }

  #refuse(name: string, { fromPeer, regionId, toPeer }: raft_serverpb.RaftMessage, isFinal: boolean): void {
    const count = (this.#refusals.get(name) ?? 0) + 1;
    this.#refusals.delete(name);
    this.#refusals.set(name, count);
    const [oldest] = this.#refusals.keys();
    if (this.#refusals.size > maxCounted && oldest !== undefined) this.#refusals.delete(oldest);
    // The first, the eighth, the sixty-fourth…
    const isTelling = Number.isInteger(Math.log2(count) / Math.log2(patience));
    if (!isTelling || (count === 1 && !isFinal)) return;
    this.#options.logger.warn('raft messages dropped: the scheduler knows no such member', {
      ...{ regionId, fromPeer, toPeer, count },
    });
  }
}

/** The verdict on a message's sender, by the regions that the scheduler knows. */
export interface SenderVerdict {
  /** The region's members, when sender and receiver are among them. */
  readonly members: readonly metapb.Peer[] | undefined;
  /** Whether the scheduler's view of the region is at least as new as the message, so that a refusal is final. */
  readonly isFinal: boolean;
}

/** Judges a message by the scheduler's picture of its region. */
export function judgeSender(message: raft_serverpb.RaftMessage, { region }: RegionWithLeader): SenderVerdict {
  const areMembers = [message.fromPeer, message.toPeer].every((peer) => {
    return peer !== undefined && findPeer(region, peer.id)?.storeId === peer.storeId;
  });
  if (areMembers) return { members: region.peers, isFinal: true };
  if (message.toPeer !== undefined && asksUnreportedVoter(message, region)) {
    return { members: [...region.peers, message.toPeer], isFinal: true };
  }
  return { members: undefined, isFinal: epochOf(region).confVer >= epochOf(message).confVer };
}

/**
 * Whether a known member asks for the vote of a peer that an unreported change has added. Only leaders report changes, and the region may
 * need this vote to have a leader again. If the statement is false, the peer that is made for it goes once the scheduler knows a later membership.
 */
function asksUnreportedVoter(message: raft_serverpb.RaftMessage, region: metapb.Region): boolean {
  const { fromPeer, toPeer, message: raft } = message;
  if (fromPeer === undefined || toPeer === undefined || raft === undefined || !isVoteRequest(raft)) return false;
  const unreported = epochOf(message).confVer - epochOf(region).confVer;
  return (
    unreported > 0 &&
    unreported <= maxUnreportedChanges &&
    findPeer(region, fromPeer.id)?.storeId === fromPeer.storeId &&
    region.peers.every(({ id, storeId }) => id !== toPeer.id && storeId !== toPeer.storeId)
  );
}

/**
 * Judges a message for a region that the scheduler has not heard of, by the one that it knows at its first key: a split leaves
 * the new regions on the same stores.
 */
function judgeNewRegion(message: raft_serverpb.RaftMessage, parent: RegionWithLeader | undefined): SenderVerdict {
  const { fromPeer, toPeer } = message;
  const refused = { members: undefined, isFinal: false };
  if (fromPeer === undefined || toPeer === undefined || parent === undefined) return refused;
  const isSplitOff = epochOf(message).version > epochOf(parent.region).version;
  const areThere = [fromPeer, toPeer].every(({ storeId }) => findPeerOnStore(parent.region, storeId) !== undefined);
  return isSplitOff && areThere ? { members: [fromPeer, toPeer], isFinal: true } : refused;
}
