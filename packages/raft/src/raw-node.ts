import { assert } from '@flotilla/runtime';
import { type ConfChange, type ConfChangeEntryType, encodeConfChange } from './confchange/conf-change.ts';
import { type RaftConfig, resolveRaftConfig } from './config.ts';
import type { ConfState, HardState, Message } from './message.ts';
import { draftMessage } from './message-draft.ts';
import { isLocalType, isResponseType, isStorageThread } from './message-kind.ts';
import { isTermPlausible, isWellFormed } from './message-shape.ts';
import { hasUnappliedConfChange, startElection } from './node/election.ts';
import { heartbeat } from './node/leader.ts';
import { applyConfChange } from './node/membership-change.ts';
import { type RaftDeps, RaftState, type Role } from './node/raft-state.ts';
import { acceptRead, beginReadRound, draftReadRequest, mayUseLease, readContext } from './node/reading.ts';
import { type Ready, ReadyBuilder } from './node/ready.ts';
import { announceCommit, hasCommittedInTerm, sendDueAppends } from './node/replication.ts';
import { step, tick } from './node/step.ts';
import { becomeFollower } from './node/transition.ts';
import type { ProposeOutcome, ReadOutcome, StepOutcome } from './outcome.ts';
import { type BasicStatus, basicStatusOf, type Status, statusOf } from './status.ts';
import type { RaftStorage } from './storage.ts';
import { isJoint, membershipOf } from './tracker/membership.ts';

/** The outcome of a snapshot that a leader sent. */
export type SnapshotStatus = 'finished' | 'failed';

/**
 * One raft node, driven from outside: `tick` and `step` put something in, `ready` says what is to be done.
 *
 * Synchronous, deterministic, without I/O. Not re-entrant: no method may be called from a `RaftStorage` or `Logger` that a
 * method is calling.
 */
export class RawNode {
  readonly #raft: RaftState;
  readonly #ready: ReadyBuilder;

  /**
   * Starts as a follower from the stored state.
   *
   * @throws {RaftConfigError} when the configuration cannot be used.
   * @throws {InvariantError} when the stored state is inconsistent.
   */
  constructor(config: Partial<RaftConfig> & { readonly id: number }, storage: RaftStorage, deps: RaftDeps) {
    const raft = new RaftState(resolveRaftConfig(config), storage, deps);
    const { hardState, confState } = storage.initialState();
    const lastIndex = raft.log.lastIndex();
    raft.tracker.switchTo(membershipOf(confState), [], lastIndex);
    restoreHardState(raft, hardState);
    becomeFollower(raft, raft.term, 0);
    this.#raft = raft;
    this.#ready = new ReadyBuilder(raft);
  }

  get id(): number {
    return this.#raft.id;
  }

  get term(): number {
    return this.#raft.term;
  }

  /** The leader as this node knows it; 0 is none. */
  get leader(): number {
    return this.#raft.leader;
  }

  get role(): Role {
    return this.#raft.role;
  }

  get isLeader(): boolean {
    return this.#raft.role === 'leader';
  }

  get commit(): number {
    return this.#raft.log.committed;
  }

  get applied(): number {
    return this.#raft.log.applied;
  }

  get lastIndex(): number {
    return this.#raft.log.lastIndex();
  }

  /** Whether this node leads, or has heard from a leader within two election timeouts, which is longer than any campaign waits. */
  get hasLeader(): boolean {
    const { config, electionElapsed, leader, role } = this.#raft;
    return role === 'leader' || (leader !== 0 && electionElapsed < 2 * config.electionTick);
  }

  /** Ticks since this node last heard from a leader, or led and heard from a quorum; 0 while it leads. */
  get ticksWithoutLeader(): number {
    const { ledTick, role, ticks } = this.#raft;
    return role === 'leader' ? 0 : ticks - ledTick;
  }

  /** Ticks since a member last answered this leader; 0 for a stranger, and on a node that does not lead. */
  inactiveTicksOf(id: number): number {
    const { role, ticks, tracker } = this.#raft;
    return role === 'leader' ? ticks - (tracker.progress(id)?.activeTick ?? ticks) : 0;
  }

  /** Whether a change of membership may be in the log and not applied: until it is, this leader takes no other. */
  get hasPendingConfChange(): boolean {
    return this.#raft.pendingConfIndex > this.#raft.log.applied;
  }

  /**
   * Whether the present leader may still count the votes of an earlier membership: a change is under way, or the leader has committed
   * nothing in its term and so may not know that the last change is committed. A voter that stops meanwhile can take the quorum with it.
   */
  get isMembershipUnsettled(): boolean {
    const raft = this.#raft;
    const isChanging = this.hasPendingConfChange || isJoint(raft.tracker.membership);
    return this.hasLeader && (isChanging || !hasCommittedInTerm(raft) || hasUnappliedConfChange(raft));
  }

  /** Whether this node leads with its own removal next in the log: nothing is committed until it has handed leadership over. */
  get mustHandOver(): boolean {
    return this.#raft.ownRemovalIndex > 0;
  }

  /** The member that this leader is handing leadership to; 0 is none. */
  get transferee(): number {
    return this.#raft.transferee;
  }

  /** Lets one tick pass. On an idle node, the increment of a counter or two. */
  tick(): void {
    tick(this.#raft);
  }

  /**
   * Resumes ticking after a pause. A leader sends heartbeats at once and gives its quorum a whole election timeout to answer; any other
   * node has heard nothing from its leader for `silentTicks`.
   */
  resume(silentTicks: number): void {
    const raft = this.#raft;
    raft.electionElapsed = raft.role === 'leader' ? 0 : silentTicks;
    if (raft.role === 'leader') heartbeat(raft);
  }

  /** Has a leader send its heartbeats now. */
  ping(): void {
    if (this.isLeader) heartbeat(this.#raft);
  }

  /** Has a follower count its leader as silent for an election timeout, unless the silence has been longer already. */
  suspectLeader(): void {
    const raft = this.#raft;
    if (raft.role !== 'leader') raft.electionElapsed = Math.max(raft.electionElapsed, raft.config.electionTick);
  }

  /**
   * A reluctant node campaigns only after every other node has had its turn. It votes as usual, and still leads where no other node can
   * win. For a node that would be a poor leader.
   */
  setReluctant(isReluctant: boolean): void {
    this.#raft.isReluctant = isReluctant;
  }

  /** Campaigns now, if this node may. */
  campaign(): void {
    step(this.#raft, draftMessage('MsgHup', this.#raft.id));
  }

  /** Proposes `data`, which the core then owns. An accepted proposal may still be lost. */
  propose(data: Uint8Array): ProposeOutcome {
    return this.#propose('normal', data) === 'ok' ? 'accepted' : 'proposalDropped';
  }

  /**
   * As `propose`, for an entry that no follower needs to apply at once. With `batchAppends`, the leader sends no append only to tell
   * of its commit: followers learn of that from the next entries or heartbeat, or after `announceCommit` or a read of theirs.
   */
  proposeQuietly(data: Uint8Array): ProposeOutcome {
    const { announcedIndex } = this.#raft;
    const outcome = this.propose(data);
    this.#raft.announcedIndex = announcedIndex;
    return outcome;
  }

  /** Leader: tells the followers of all that is committed now, because one of them waits for it. */
  announceCommit(): void {
    announceCommit(this.#raft);
  }

  /**
   * Proposes a change of membership, as an entry of `type`. Passed on to a leader elsewhere, it may be refused there: an
   * empty entry then stands in its place.
   *
   * @throws {InvariantError} when the change does not fit an entry of `type`.
   */
  proposeConfChange(change: ConfChange, type: ConfChangeEntryType = 'confChangeV2'): ProposeOutcome {
    const raft = this.#raft;
    const outcome = this.#propose(type, encodeConfChange(change, type));
    if (outcome !== 'ok') return 'proposalDropped';
    // An accepted change is the last entry that may be a pending one.
    const isRefused = raft.role === 'leader' && raft.pendingConfIndex !== raft.log.lastIndex();
    return isRefused ? 'confChangeRefused' : 'accepted';
  }

  /**
   * Puts a committed change of membership in force. To be called for each, in log order, when its entry is applied; one
   * that the application rejects is replaced by a change without effect (a step for node 0), never skipped.
   *
   * @returns the configuration to keep with the applied state.
   * @throws {InvariantError} when the change does not fit the present configuration.
   */
  applyConfChange(change: ConfChange): ConfState {
    return applyConfChange(this.#raft, change);
  }

  /** Takes in a message from a peer, or from one of this node's storage threads. The core then owns the message. */
  step(message: Message): StepOutcome {
    if (!isStorageThread(message.from)) {
      if (isLocalType(message.type)) return 'stepLocalMessage';
      if (isResponseType(message.type) && this.#raft.tracker.progress(message.from) === undefined) {
        return 'stepPeerNotFound';
      }
    }
    if (!isWellFormed(message) || !isTermPlausible(message, this.#raft.term)) {
      const { from, term, type } = message;
      this.#raft.logger.warn('malformed message ignored', { type, from, term });
      return 'stepMalformed';
    }
    return step(this.#raft, message);
  }

  /** Whether `ready` would bring anything. */
  hasReady(): boolean {
    return this.#ready.hasReady();
  }

  /**
   * Takes everything that is to be done.
   *
   * @throws {InvariantError} without asynchronous storage writes, when the Ready before has not been advanced past.
   */
  ready(): Ready {
    assert(!this.#ready.isOut, 'the Ready before has not been advanced past');
    sendDueAppends(this.#raft);
    beginReadRound(this.#raft);
    return this.#ready.take();
  }

  /**
   * Without asynchronous storage writes: says that the last Ready has been stored and applied.
   *
   * @throws {InvariantError} with asynchronous storage writes.
   */
  advance(): void {
    assert(!this.#raft.config.asyncStorageWrites, 'with asynchronous storage writes there is nothing to advance');
    for (const message of this.#ready.advance()) step(this.#raft, message);
  }

  /** Asks the leader, this node or another, to hand leadership to `id`. The outcome shows in the soft state. */
  transferLeader(id: number): void {
    const message = draftMessage('MsgTransferLeader', this.#raft.id);
    message.from = id;
    step(this.#raft, message);
  }

  /**
   * Asks for an index at which a linearizable read may be made; `context`, which the core then owns, comes back with it in
   * `Ready.readStates`. A read that is accepted may still get no answer, when leadership changes or a message is lost.
   *
   * `isLeaseHeld` is the caller's assurance that a quorum refuses votes to other candidates at this moment: a leader then answers without
   * asking it, unless it knows of a reason not to rely on that.
   */
  readIndex(context: Uint8Array, isLeaseHeld = false): ReadOutcome {
    const raft = this.#raft;
    if (raft.role === 'leader') return acceptRead(raft, { from: raft.id, context }, isLeaseHeld);
    if (raft.leader === 0) return 'readDropped';
    const request = { ...draftReadRequest(raft.leader, context), from: raft.id };
    step(raft, request);
    return 'accepted';
  }

  /** Takes in a follower's `MsgReadIndex` as `step` does, with the caller's word on its lease. */
  stepReadRequest(message: Message, isLeaseHeld: boolean): StepOutcome {
    const raft = this.#raft;
    const context = readContext(message);
    if (!isLeaseHeld || context === undefined || !mayUseLease(raft)) return this.step(message);
    acceptRead(raft, { from: message.from, context }, true);
    return 'ok';
  }

  /** The last round of heartbeats that this node began as the leader of its term; 0 before the first. */
  get heartbeatRound(): number {
    return this.#raft.reads.round;
  }

  /** The last round that a quorum has answered, under the membership in force; 0 when none, or when this node does not lead. */
  get confirmedRound(): number {
    const { role, reads, tracker } = this.#raft;
    return role === 'leader' ? tracker.quorumOf(reads) : 0;
  }

  /**
   * Whether the lease that the caller has timed proves that no other node leads. It does not before this leader's first commit, during a
   * transfer or after a member was told to campaign, or in a joint configuration.
   */
  get mayUseLease(): boolean {
    return mayUseLease(this.#raft);
  }

  /**
   * A leader that has told a member to campaign, and has then given that transfer up, has no lease for the rest of its term. Such a leader
   * campaigns for the next term, as its heir would have. Any other node does nothing.
   */
  regainLease(): void {
    const raft = this.#raft;
    if (raft.role !== 'leader' || !raft.leaseForfeited || raft.transferee !== 0) return;
    becomeFollower(raft, raft.term, 0);
    startElection(raft, 'transfer');
  }

  /** Says that messages to `id` are being lost: appends to it go one at a time until it answers. */
  reportUnreachable(id: number): void {
    const message = draftMessage('MsgUnreachable', this.#raft.id);
    message.from = id;
    step(this.#raft, message);
  }

  /** Reports the outcome of the snapshot sent to `id`. Must be called for each: until then nothing else is sent there. */
  reportSnapshot(id: number, status: SnapshotStatus): void {
    const message = draftMessage('MsgSnapStatus', this.#raft.id);
    message.from = id;
    message.reject = status === 'failed';
    step(this.#raft, message);
  }

  /**
   * Follower: forgets the leader, so as to grant votes and pre-votes at once, without campaigning itself any sooner. For a caller that
   * knows that the leader is gone. Refused with lease-based reads.
   */
  forgetLeader(): void {
    step(this.#raft, draftMessage('MsgForgetLeader', this.#raft.id));
  }

  /** Replaces the drawn election timeout until the next one is drawn. For tests and scenarios. */
  overrideElectionTimeout(ticks: number): void {
    this.#raft.electionTimeout = ticks;
  }

  /** A copy of the node's full status. */
  status(): Status {
    return statusOf(this.#raft);
  }

  basicStatus(): BasicStatus {
    return basicStatusOf(this.#raft);
  }

  #propose(type: 'normal' | ConfChangeEntryType, data: Uint8Array): StepOutcome {
    const message = draftMessage('MsgProp', this.#raft.id);
    message.from = this.#raft.id;
    message.entries = [{ type, term: 0, index: 0, data }];
    return step(this.#raft, message);
  }
}

/**
 * Restores the stored hard state. The stored commit index may lag, so it is raised to cover the snapshot and the applied entries, which
 * were committed.
 */
function restoreHardState(raft: RaftState, state: HardState): void {
  const { applied } = raft.config;
  const commit = Math.max(state.commit, applied, raft.log.committed);
  assert(commit <= raft.log.lastIndex(), 'storage lacks entries that were committed', {
    commit: state.commit,
    applied,
    lastIndex: raft.log.lastIndex(),
  });
  raft.term = state.term;
  raft.vote = state.vote;
  raft.log.commitTo(commit);
  if (applied > raft.log.applied) raft.log.appliedTo(applied, 0);
}
