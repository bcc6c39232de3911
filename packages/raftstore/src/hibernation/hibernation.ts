import { metapb, raft_serverpb } from '@flotilla/protocol';
import type { Status } from '@flotilla/raft';
import { findPeerOnStore } from '@flotilla/region';
import { unreachable } from '@flotilla/runtime';
import { sendExtra } from '../peer/extra-message.ts';
import { collectLog, compactBeforeSleep } from '../peer/log-compaction.ts';
import { heartbeat } from '../peer/periodic-duties.ts';
import type { Replica } from '../peer/replica.ts';
import { isUnfitToLead } from '../peer/unfit-store.ts';
import { measureIfUnknown } from '../split/split-check.ts';
import { liveMembersOf } from './live-members.ts';
import { wake } from './waking.ts';

const { ExtraMessageType } = raft_serverpb;

/*
 * A region hibernates when it has been idle for a while and every member on a store that is alive agrees that nothing is under
 * way and that all have applied the same index; then no replica ticks, and none campaigns.
 *
 * Sleeping is never unsafe: a replica that does not tick keeps to its term, its vote and its leader, and a lease ends by the
 * clock. What it could miss is that its leader is gone. That the stores tell each other: see `StoreLiveness`.
 */

/** A tick of a replica that is awake: a leader asks its members to sleep once the region has been idle for long enough. */
export function considerSleep(peer: Replica): void {
  const { idleness, node } = peer;
  const { lastIndex } = node;
  const isInUse = !node.isLeader || !peer.reads.isEmpty || peer.proposals.length > 0;
  if (!idleness.tick(isInUse, lastIndex) || hasMachine(peer)) return;
  if (lastIndex !== idleness.compactedIndex && compactBeforeSleep(peer)) idleness.compactedIndex = lastIndex + 1;
  else request(peer);
}

/** Takes in what another member says about sleeping. */
export function handleSleepMessage(peer: Replica, from: metapb.Peer, extra: raft_serverpb.ExtraMessage): void {
  switch (extra.type) {
    case ExtraMessageType.HibernateRequest:
      if (mayFollowToSleep(peer, from, extra)) sendExtra(peer, from, ExtraMessageType.HibernateAgree);
      return;
    case ExtraMessageType.HibernateAgree:
      takeAgreement(peer, from, extra);
      return;
    case ExtraMessageType.HibernateSleep:
      if (mayFollowToSleep(peer, from, extra)) sleep(peer);
      return;
    case ExtraMessageType.WakeUp:
      if (peer.idleness.isAsleep) wake(peer);
      return;
    case ExtraMessageType.StoreAlive:
    case ExtraMessageType.MergeCheck:
    case ExtraMessageType.MergeReady:
    case ExtraMessageType.None:
      return;
    default:
      unreachable(extra.type, 'extra message type');
  }
}

/** A sleeping replica's turn, from time to time. A leader tells the scheduler that the region is well, and how large. */
export function visitSleeper(peer: Replica): void {
  if (!peer.isLeader) {
    if (peer.idleness.hasOverslept(peer.context.runtime.clock.monotonicMs())) wake(peer);
    return;
  }
  measureIfUnknown(peer);
  heartbeat(peer);
}

function request(peer: Replica): void {
  const members = othersAlive(peer);
  if (members === undefined || !mayLeadToSleep(peer, members)) return;
  peer.idleness.beginRequest();
  if (members.length === 0) sleep(peer);
  for (const member of members) sendExtra(peer, member, ExtraMessageType.HibernateRequest);
}

function takeAgreement(peer: Replica, from: metapb.Peer, extra: raft_serverpb.ExtraMessage): void {
  if (!isOfThisState(peer, extra)) return;
  const members = othersAlive(peer);
  const haveAllAgreed = peer.idleness.agree(from.id, members?.map(({ id }) => id) ?? []);
  if (members === undefined || !haveAllAgreed || !mayLeadToSleep(peer, members)) return;
  for (const member of members) sendExtra(peer, member, ExtraMessageType.HibernateSleep);
  sleep(peer);
}

function sleep(peer: Replica): void {
  const { liveness, runtime, storeId: ownStoreId } = peer.context;
  peer.idleness.sleep(runtime.clock.monotonicMs());
  // The leader has heard this replica agree.
  peer.leaderContact.hear(false);
  collectLog(peer);
  for (const { storeId } of peer.region.peers) {
    if (storeId !== ownStoreId) liveness.watch(storeId);
  }
}

function othersAlive({ context, meta, region }: Replica): metapb.Peer[] | undefined {
  return liveMembersOf(region, meta.id, (storeId) => context.liveness.isSilent(storeId));
}

/** Such a region stays awake: a machine needs ticks, and a region that overlaps a machine's range has yet to be split. */
function hasMachine({ context, region }: Replica): boolean {
  return context.machines.kinds.overlaps(region);
}

/** Nothing is under way, and everything in the log is committed and applied. */
function isAtRest(peer: Replica): boolean {
  const { node } = peer;
  const { lastIndex } = node;
  return (
    peer.isInitialized &&
    !peer.isDestroying &&
    (!peer.isDamaged || peer.region.peers.length === 1) &&
    peer.install === undefined &&
    peer.merge === undefined &&
    peer.reads.isEmpty &&
    peer.proposals.length === 0 &&
    peer.outstanding.isIdle &&
    node.commit === lastIndex &&
    node.applied === lastIndex &&
    peer.appliedIndex === lastIndex &&
    peer.region.peers.every(({ role }) => role === metapb.PeerRole.Voter || role === metapb.PeerRole.Learner)
  );
}

function mayFollowToSleep(peer: Replica, from: metapb.Peer, extra: raft_serverpb.ExtraMessage): boolean {
  return !peer.isLeader && peer.node.leader === from.id && isOfThisState(peer, extra) && isAtRest(peer);
}

/** Whether the peer is a leader at rest that knows all of `members` to have caught up, so that it may ask them to sleep. */
function mayLeadToSleep(peer: Replica, members: readonly metapb.Peer[]): boolean {
  if (isUnfitToLead(peer.context)) return false;
  if (!peer.isLeader || !isAtRest(peer) || !peer.sizeEstimate.isSettled) return false;
  const status = peer.node.status();
  return status.transferee === 0 && haveAll(status, members);
}

/** Whether a peer leads a region whose member on a store is not known to have the whole log. */
export function hasLaggardOn(peer: Replica, storeId: number): boolean {
  const member = findPeerOnStore(peer.region, storeId);
  return peer.isLeader && member !== undefined && !haveAll(peer.node.status(), [member]);
}

function haveAll({ lastIndex, progress }: Status, members: readonly metapb.Peer[]): boolean {
  return members.every(({ id }) => progress.find((one) => one.id === id)?.match === lastIndex);
}

function isOfThisState(peer: Replica, extra: raft_serverpb.ExtraMessage): boolean {
  return extra.term === peer.term && extra.index === peer.node.lastIndex;
}
