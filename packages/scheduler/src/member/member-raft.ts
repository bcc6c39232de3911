import type { Engine } from '@flotilla/engine';
import {
  appendThread,
  applyThread,
  type ConfChange,
  type ConfState,
  decodeConfChange,
  type Entry,
  leaseMsOf,
  type Message,
  type ProgressStatus,
  RawNode,
  ReadLease,
  type Snapshot,
  type Status,
} from '@flotilla/raft';
import { LateTicks, poll, type Runtime, retryPolicies, type TimerHandle } from '@flotilla/runtime';
import { SchedulerError } from '@flotilla/scheduler-client';
import { MemberLags } from './member-lags.ts';
import type { MemberLog } from './member-log.ts';
import type { MemberTable } from './member-table.ts';
import { encodeState, replayChanges } from './state-changes.ts';

/**
 * How time passes among members. A leader that is lost is replaced within about two election timeouts, 1 to 2 s; a process that
 * stands still for less than 0.8 s goes on leading.
 */
export const memberTiming = Object.freeze({
  tickIntervalMs: 100,
  electionTicks: 10,
  heartbeatTicks: 2,
  maxClockDriftPercent: 10,
});

/** The dependencies of a member's raft node. */
export interface MemberRaftOptions {
  readonly engine: Engine;
  readonly log: MemberLog;
  readonly members: MemberTable;
  readonly runtime: Runtime;
  /** Sends messages to another member; resolves with whether they have arrived there. */
  readonly send: (memberId: number, messages: readonly Message[]) => Promise<boolean>;
  readonly diskStallMs: number;
  /** Whether the member's node has a sick disk, or is starved of CPU time. */
  readonly isUnfit: () => boolean;
  /** Hands leadership to another member, since this one's disk hangs or is slow, or its node is unfit. */
  readonly handOverTo: (memberId: number) => void;
  /** Hears after anything may have changed: leadership, members, state. */
  readonly onChange: () => void;
  /** Hears that this member cannot go on, because of its storage or because an invariant is broken. */
  readonly onFailure: (cause: unknown) => void;
}

/** A proposal of this member that is not applied yet. */
interface Proposal {
  readonly term: number;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

/** After each so many ticks without a leader, election timeouts are longer: the machines may be too busy to vote in time. */
const patienceTicks = 4 * memberTiming.electionTicks;
const lookAtFilesEveryTicks = 1_000 / memberTiming.tickIntervalMs;
const mostPatience = 4;

/** The time in which a transfer is given up, and as much again in which the leader serves as well as it can. */
const handOverTicks = 2 * memberTiming.electionTicks;

/** How long a snapshot of the state may serve further members. */
const snapshotLifeMs = 30_000;

/**
 * Drives a member's raft core: two lines of storage work, one that appends to the log and one that applies to the state, so that a slow
 * disk holds up neither heartbeats nor elections.
 */
export class MemberRaft {
  readonly #options: MemberRaftOptions;
  readonly #node: RawNode;
  readonly #lease = new ReadLease(leaseMsOf(memberTiming));
  readonly #ticks: TimerHandle;
  readonly #lateTicks = new LateTicks(memberTiming);
  readonly #lags: MemberLags;
  readonly #proposals = new Map<number, Proposal>();
  /** The members after each change that the log still has, the oldest first. */
  readonly #confStates: { readonly index: number; readonly confState: ConfState }[];
  #appending: Message[] = [];
  #applying: Message[] = [];
  #isAppending = false;
  #isApplying = false;
  #applied: { readonly index: number; readonly term: number };
  #snapshot: Snapshot | undefined;
  #snapshotExpiry: TimerHandle | undefined;
  #isMakingSnapshot = false;
  #isStopped = false;
  /** Whether a sole voter is still to take the lead without waiting, once it knows that it is one. */
  #isEager = true;
  #ticksSinceLookAtFiles = 0;
  #ticksWithoutLeader = 0;
  #ticksUntilHandOver = 0;
  /** How much longer the election that this member has last heard of is expected to end soon. */
  #electionTicksLeft = 0;
  /** The last term in which this member was elected. */
  #electedTerm = 0;
  /** The member that leadership was last offered to because of the disk. */
  #lastHeir: number;
  #changedAtMs = Number.NEGATIVE_INFINITY;

  constructor(options: MemberRaftOptions) {
    const { log, runtime } = options;
    this.#options = options;
    const { index, term, confState } = log.base;
    this.#applied = { index, term };
    this.#confStates = [{ index, confState }];
    log.offer = () => this.#offerSnapshot();
    this.#node = new RawNode(
      {
        id: log.memberId,
        applied: index,
        electionTick: memberTiming.electionTicks,
        heartbeatTick: memberTiming.heartbeatTicks,
        // Whoever leads may rely on this member's silence, of which it knows nothing after a restart.
        quietStartTicks: memberTiming.electionTicks,
        numberHeartbeats: true,
        disableProposalForwarding: true,
        withholdRemovals: true,
        handOverWithoutQuorum: true,
        yieldPreVotes: true,
        asyncStorageWrites: true,
        batchAppends: true,
      },
      log,
      { random: runtime.random.fork('raft'), logger: runtime.logger },
    );
    this.#lastHeir = log.memberId;
    this.#lags = new MemberLags({
      diskWork: options.engine.diskWork,
      timers: runtime.timers,
      tickMs: memberTiming.tickIntervalMs,
      stallMs: options.diskStallMs,
    });
    this.#ticks = runtime.timers.every(memberTiming.tickIntervalMs, () => this.#tick());
  }

  /** The term in which this member leads and has applied all that was committed before it; undefined while it does not. */
  get leadingTerm(): number | undefined {
    const { isLeader, term } = this.#node;
    return isLeader && !this.#isStopped && this.#applied.term === term ? term : undefined;
  }

  /** The leading member as far as this one knows; 0 for none. */
  get leader(): number {
    return this.#node.hasLeader ? this.#node.leader : 0;
  }

  /** Whether leadership is being handed over, or votes are being cast. Each ends within an election timeout. */
  get isChangingLeader(): boolean {
    const { hasLeader, transferee } = this.#node;
    return !this.#isStopped && (transferee !== 0 || (!hasLeader && this.#electionTicksLeft > 0));
  }

  /** Whether the leader may still count the votes of an earlier membership, in which this member may be indispensable. */
  get isMembershipUnsettled(): boolean {
    return !this.#isStopped && this.#node.isMembershipUnsettled;
  }

  status(): Status {
    return this.#node.status();
  }

  /** Whether a follower may not know the present members: it has not answered a heartbeat that was sent after their last change. */
  mayLackChange({ id, inactiveTicks }: ProgressStatus): boolean {
    if (id === this.#node.id) return false;
    const { heartbeatTicks, tickIntervalMs } = memberTiming;
    const heardAtMs = this.#options.runtime.clock.monotonicMs() - inactiveTicks * tickIntervalMs;
    const isJoint = this.#confStates.at(-1)!.confState.votersOutgoing.length > 0;
    return isJoint || heardAtMs < this.#changedAtMs + 2 * heartbeatTicks * tickIntervalMs;
  }

  /** For how long a follower of this leader has lacked a committed change. */
  behindMsOf(memberId: number): number {
    return memberId === this.#node.id ? 0 : this.#lags.behindMsOf(memberId);
  }

  /** Whether no other member can be leader at this moment. */
  isLeading(term: number): boolean {
    if (this.leadingTerm !== term) return false;
    return (
      this.#isSoleVoter ||
      (this.#node.mayUseLease && this.#lease.isHeld(this.#node, this.#options.runtime.clock.monotonicMs()))
    );
  }

  /** Takes in a message of another member. */
  receive(message: Message): void {
    this.#step((node) => {
      node.step(message);
      const isOfElection = message.type === 'MsgVote' || message.type === 'MsgTimeoutNow';
      if (isOfElection && !node.hasLeader) this.#electionTicksLeft = memberTiming.electionTicks;
    });
  }

  /**
   * Appends to the log as the leader of `term`; resolves once the changes are in the state of this member, and in the log of a majority.
   *
   * @throws {SchedulerError} with code `unavailable` when this member does not lead, or no longer: nobody knows then what will come of it.
   */
  propose(payload: Uint8Array, term: number): Promise<void> {
    return this.#propose(term, (node) => node.propose(payload));
  }

  /**
   * Changes the membership, as the leader of `term`.
   *
   * @throws {SchedulerError} with code `unavailable`, also while another such change is under way.
   */
  changeMembers(change: ConfChange, term: number): Promise<void> {
    return this.#propose(term, (node) => node.proposeConfChange(change));
  }

  /** Asks another member to lead. */
  transferLeadership(memberId: number): void {
    this.#step((node) => node.transferLeader(memberId));
  }

  /** Takes part in nothing any more; resolves when the storage is at rest. */
  async stop(): Promise<void> {
    this.#halt(lostLeadership());
    const isIdle = (): boolean => !(this.#isAppending || this.#isApplying || this.#isMakingSnapshot);
    await poll(this.#options.runtime, { policy: retryPolicies.inProcess }, isIdle);
  }

  get #isSoleVoter(): boolean {
    const { voters, votersOutgoing } = this.#confStates.at(-1)!.confState;
    return voters.length === 1 && voters[0] === this.#node.id && votersOutgoing.length === 0;
  }

  #halt(reason: unknown): void {
    this.#isStopped = true;
    this.#ticks.cancel();
    this.#snapshotExpiry?.cancel();
    this.#rejectProposals(() => true, reason);
  }

  #propose(term: number, propose: (node: RawNode) => string): Promise<void> {
    return new Promise((resolve, reject) => {
      const refuse = (why: string): void => reject(new SchedulerError('unavailable', why));
      if (this.leadingTerm !== term) return refuse('this member of the scheduler no longer leads');
      this.#step((node) => {
        const outcome = propose(node);
        if (outcome === 'accepted') this.#proposals.set(node.lastIndex, { term, resolve, reject });
        else refuse('the change was not taken, as members or leadership are changing');
      });
    });
  }

  /** Leaves ticks out while nobody can be elected. Nobody who leads relies on a member that votes sooner. */
  #tick(): void {
    this.#watchDisk();
    this.#watchFiles();
    if (this.#lateTicks.note(this.#options.runtime.clock.monotonicMs())) this.#step((node) => node.ping());
    this.#electionTicksLeft = Math.max(0, this.#electionTicksLeft - 1);
    this.#ticksWithoutLeader = this.#node.hasLeader ? 0 : this.#ticksWithoutLeader + 1;
    const patience = Math.min(mostPatience, 1 + Math.floor(this.#ticksWithoutLeader / patienceTicks));
    if (this.#ticksWithoutLeader % patience !== 0) return;
    this.#step((node) => {
      node.tick();
      // Ids and timestamps are given out under the lease alone.
      if (!this.#isSoleVoter) node.regainLease();
    });
  }

  /** A member whose files are gone must neither vote nor acknowledge. */
  #watchFiles(): void {
    this.#ticksSinceLookAtFiles = (this.#ticksSinceLookAtFiles + 1) % lookAtFilesEveryTicks;
    const loss = this.#ticksSinceLookAtFiles === 0 ? this.#options.engine.findLoss?.() : undefined;
    if (loss !== undefined) this.#fail(loss);
  }

  /** A leader on a sick disk or a starved node offers leadership to the others in turn, and any other such member campaigns last. */
  #watchDisk(): void {
    const isSick = this.#options.isUnfit();
    const leading = this.#node.isLeader && !this.#isSoleVoter ? this.#node.status() : undefined;
    this.#lags.tick(leading);
    this.#node.setReluctant(isSick || this.#lags.isStalled);
    // The followers' last acknowledgements may be from before their disks slowed down too. An empty entry has them show their lags.
    if (leading !== undefined && this.#lags.hasJustSlowed) this.#step((node) => node.propose(new Uint8Array(0)));
    this.#ticksUntilHandOver = leading === undefined ? 0 : Math.max(0, this.#ticksUntilHandOver - 1);
    if (leading === undefined || this.#ticksUntilHandOver > 0) return;
    const heirs = this.#lags.heirs(leading, isSick).sort((left, right) => left - right);
    const heir = heirs.find((id) => id > this.#lastHeir) ?? heirs[0];
    if (heir === undefined) return;
    this.#lastHeir = heir;
    this.#ticksUntilHandOver = handOverTicks;
    this.#options.handOverTo(heir);
  }

  /** Applies `act` to the raft node, then carries out the work that the node has ready. */
  #step(act: (node: RawNode) => void): void {
    if (this.#isStopped) return;
    try {
      act(this.#node);
      this.#takeReady();
    } catch (error) {
      this.#fail(error);
    }
    this.#options.onChange();
  }

  #takeReady(): void {
    const node = this.#node;
    if (this.#isEager && this.#applied.index >= node.commit) {
      this.#isEager = false;
      if (this.#isSoleVoter) node.campaign();
    }
    if (node.isLeader && node.term !== this.#electedTerm) {
      this.#electedTerm = node.term;
      // Timestamps need the lease, which begins with the first heartbeats.
      node.ping();
    }
    const outgoing = new Map<number, Message[]>();
    while (node.hasReady()) {
      const { messages } = node.ready();
      this.#lease.noteSent(node, this.#options.runtime.clock.monotonicMs());
      for (const message of messages) this.#dispatch(message, outgoing);
    }
    if (this.#proposals.size > 0) {
      this.#rejectProposals(({ term }) => term !== node.term || !node.isLeader, lostLeadership());
    }
    for (const [memberId, messages] of outgoing) void this.#send(memberId, messages);
    void this.#append();
    void this.#apply();
  }

  #dispatch(message: Message, outgoing: Map<number, Message[]>): void {
    if (message.to === appendThread) this.#appending.push(message);
    else if (message.to === applyThread) this.#applying.push(message);
    else if (!outgoing.has(message.to)) outgoing.set(message.to, [message]);
    else outgoing.get(message.to)?.push(message);
  }

  async #send(memberId: number, messages: readonly Message[]): Promise<void> {
    const hasArrived = await this.#options.send(memberId, messages);
    const hasSnapshot = messages.some(({ type }) => type === 'MsgSnap');
    if (hasArrived && !hasSnapshot) return;
    this.#step((node) => {
      if (hasSnapshot) node.reportSnapshot(memberId, hasArrived ? 'finished' : 'failed');
      if (!hasArrived) node.reportUnreachable(memberId);
    });
  }

  /** Persists the queued appends in batches until none is left. */
  async #append(): Promise<void> {
    if (this.#isAppending) return;
    this.#isAppending = true;
    try {
      while (this.#appending.length > 0 && !this.#isStopped) {
        const snapshotAt = this.#appending.findIndex(({ snapshot }) => snapshot !== undefined);
        const works = this.#appending.splice(0, snapshotAt === 0 ? 1 : snapshotAt < 0 ? Infinity : snapshotAt);
        const [first] = works;
        if (first?.snapshot === undefined) await this.#options.log.append(works);
        else await this.#install(first, first.snapshot);
        this.#respond(works);
      }
    } catch (error) {
      this.#fail(error);
    } finally {
      this.#isAppending = false;
    }
  }

  /** Installs another member's snapshot, after all earlier entries have been applied. */
  async #install(work: Message, snapshot: Snapshot): Promise<void> {
    const { engine, log, members, runtime } = this.#options;
    await poll(runtime, { policy: retryPolicies.inProcess }, () => {
      if (this.#isApplying) return false;
      this.#isApplying = true;
      return true;
    });
    try {
      await log.install(snapshot, work);
      await members.load(engine);
      const { index, term, confState } = snapshot.metadata;
      this.#applied = { index, term };
      this.#confStates.splice(0, this.#confStates.length, { index, confState });
    } finally {
      this.#isApplying = false;
    }
  }

  /** Applies the queued entries in batches until none is left. */
  async #apply(): Promise<void> {
    if (this.#isApplying) return;
    this.#isApplying = true;
    try {
      while (this.#applying.length > 0 && !this.#isStopped) {
        const works = this.#applying.splice(0);
        const entries = works.flatMap((work) => work.entries);
        await this.#applyEntries(entries);
        const { log } = this.#options;
        const { index } = this.#applied;
        if (log.isLong(index)) await log.cut(index, (at) => this.#confStateAt(at));
        this.#respond(works);
      }
    } catch (error) {
      this.#fail(error);
    } finally {
      this.#isApplying = false;
    }
  }

  async #applyEntries(entries: readonly Entry[]): Promise<void> {
    const { engine } = this.#options;
    const batch = engine.batch();
    let mustSync = false;
    for (const { type, data, index } of entries) {
      const change = type === 'normal' ? undefined : decodeConfChange(type, data);
      if (change === undefined) {
        replayChanges(data, batch);
        continue;
      }
      this.#confStates.push({ index, confState: this.#node.applyConfChange(change) });
      this.#changedAtMs = this.#options.runtime.clock.monotonicMs();
      this.#options.members.apply(change, batch);
      this.#options.log.noteChange(batch, index);
      mustSync = true;
    }
    // What is not synced is applied again after a power cut, from the log. That the members are others now must be known before the next
    // change of them can be proposed: whoever had forgotten two changes might take itself for a majority.
    await engine.write(batch, { sync: mustSync });
    for (const { index, term } of entries) {
      this.#applied = { index, term };
      const proposal = this.#proposals.get(index);
      if (proposal === undefined) continue;
      this.#proposals.delete(index);
      if (proposal.term === term) proposal.resolve();
      else proposal.reject(lostLeadership());
    }
  }

  #respond(works: readonly Message[]): void {
    this.#step((node) => {
      for (const response of works.flatMap(({ responses }) => responses)) {
        if (response.to === node.id) node.step(response);
        else void this.#send(response.to, [response]);
      }
    });
  }

  #confStateAt(index: number): ConfState {
    while ((this.#confStates[1]?.index ?? Infinity) <= index) this.#confStates.shift();
    return this.#confStates[0]!.confState;
  }

  /** The state as it is now, for a member that the log no longer reaches; undefined while it is being read. */
  #offerSnapshot(): Snapshot | undefined {
    const least = Math.max(this.#options.log.base.index, this.#confStates.at(-1)?.index ?? 0);
    if (this.#snapshot !== undefined && this.#snapshot.metadata.index >= least) return this.#snapshot;
    void this.#makeSnapshot();
    return undefined;
  }

  /**
   * Reads the state for a snapshot. The state may include entries after the snapshot's index; the receiver applies them again, with
   * the same result.
   */
  async #makeSnapshot(): Promise<void> {
    if (this.#isMakingSnapshot || this.#isStopped) return;
    this.#isMakingSnapshot = true;
    const { engine, runtime } = this.#options;
    const { index, term } = this.#applied;
    const { confState } = this.#confStates.at(-1)!;
    try {
      const snapshot = { data: await encodeState(engine), metadata: { index, term, confState } };
      if (this.#isStopped) return;
      this.#snapshot = snapshot;
      this.#snapshotExpiry?.cancel();
      this.#snapshotExpiry = runtime.timers.after(snapshotLifeMs, () => {
        this.#snapshot = undefined;
      });
    } catch (error) {
      this.#fail(error);
    } finally {
      this.#isMakingSnapshot = false;
    }
  }

  #rejectProposals(isLost: (proposal: Proposal) => boolean, reason: unknown): void {
    for (const [index, proposal] of this.#proposals) {
      if (!isLost(proposal)) continue;
      this.#proposals.delete(index);
      proposal.reject(reason);
    }
  }

  #fail(cause: unknown): void {
    if (this.#isStopped) return;
    this.#halt(cause);
    this.#options.onFailure(cause);
  }
}

function lostLeadership(): SchedulerError {
  return new SchedulerError(
    'unavailable',
    'this member of the scheduler lost the lead; the change may still take effect',
  );
}
