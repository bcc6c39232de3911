import type { DiskWork, Engine } from '@flotilla/engine';
import { flotillapb, metapb, type schedulerpb } from '@flotilla/protocol';
import type { ConfChange, ConfChangeStep, Message, ProgressStatus } from '@flotilla/raft';
import { poll, retryPolicies, type TimerHandle } from '@flotilla/runtime';
import { isSchedulerError, memberAddress, NotLeadingError, SchedulerError } from '@flotilla/scheduler-client';
import { BehaviorSubject, type Observable } from 'rxjs';
import { type Ancestry, decodeAncestry } from '../ancestry.ts';
import {
  decodeNumber,
  decodeStored,
  layoutKeys,
  layoutVersion,
  replicatedLayoutVersion,
  SchedulerDataError,
  storeRange,
} from '../data-layout.ts';
import { SchedulerCore, type SchedulerCoreOptions, type SchedulerStatus } from '../scheduler-core.ts';
import { SerialRunner } from '../serial-runner.ts';
import { LeaderStorage } from './leader-storage.ts';
import { obstacleToLeaving } from './leaving-obstacle.ts';
import { MemberLog } from './member-log.ts';
import { MemberPlanner } from './member-planner.ts';
import { MemberRaft, memberTiming } from './member-raft.ts';
import { encodeMember, memberRecord } from './member-record.ts';
import { MemberTable } from './member-table.ts';

/** Carries messages between members. */
export interface MemberNetwork {
  /** Sends messages of one cluster to a member, or loses them; resolves with whether they have arrived. Never rejects. */
  send(address: string, clusterId: number, messages: readonly Message[]): Promise<boolean>;
}

/** The leader's answer to a joining member. */
export interface Invitation {
  readonly clusterId: number;
  readonly memberId: number;
  /** All members, the new one among them. */
  readonly members: readonly schedulerpb.Member[];
}

/** Options of a member. The member has exclusive use of the engine; the caller closes the engine after the member. */
export interface SchedulerMemberOptions extends Omit<SchedulerCoreOptions, 'engine' | 'members'> {
  readonly engine: Engine;
  /** The member's display name. */
  readonly name: string;
  /** Where the other members and clients reach it, as host:port. */
  readonly address: string;
  readonly network: MemberNetwork;
  /** For one that joins others. Without it, an empty database begins a cluster, with this member alone. */
  readonly invitation?: Invitation | undefined;
  /** Where another member was met last. That comes before its recorded address, which only a majority can change. */
  readonly metAt?: ((memberId: number) => string | undefined) | undefined;
  /** A leader hands over when its disk has hung for this long while its followers' were quick: 1,000 unless given, and 0 is never. */
  readonly diskStallMs?: number | undefined;
  /** Whether the member's node has found its disk sick. The member then leads only where no other can. */
  readonly isDiskSick?: (() => boolean) | undefined;
  /** Whether the member's node has found itself starved of CPU time, with the same effect. */
  readonly isStarved?: (() => boolean) | undefined;
}

/** How often the leading member looks whether the members have to change. */
const planEveryMs = 300;
/** A member is alive while it was heard from within this time. */
const aliveMs = 3000;
/** A member that has lacked a committed change for this long would not take over in time. */
const stuckMs = 1_000;
const leadStepMs = 10_000;
/** The longest that calls wait here for the next leader. */
const successionMs = memberTiming.tickIntervalMs * memberTiming.electionTicks;
/** The longest that a member that stops waits for changes of the members to end. */
const settlingMs = 3_000;
const defaultDiskStallMs = 1_000;

/**
 * One of the members that replicate a scheduler. Each has the state on disk; the one that leads has a `SchedulerCore` over it,
 * which is opened anew at each change of leader, as after a restart: state that comes only from heartbeats is rebuilt from the
 * next ones.
 */
export class SchedulerMember {
  readonly #options: SchedulerMemberOptions;
  readonly #raft: MemberRaft;
  readonly #members: MemberTable;
  readonly #memberId: number;
  readonly #cores = new BehaviorSubject<SchedulerCore | undefined>(undefined);
  /** Serializes membership changes. */
  readonly #changes = new SerialRunner();
  /** The last value that `#read` got for each record. */
  readonly #lastRead = new Map<string, Uint8Array | undefined>();
  /** The current value of `#cores`. It is kept apart because the subject's `value` throws once the subject has emitted an error. */
  #core: SchedulerCore | undefined;
  #storage: LeaderStorage | undefined;
  /** The plan of the members and its timer, while this member leads. */
  #planning: { readonly planner: MemberPlanner; readonly timer: TimerHandle } | undefined;
  #isTakingStep = false;
  /** The address of the member that is being added. Its store must not be buried meanwhile. */
  #joining: string | undefined;
  /** The members that this one has invited in its present term, and has had no message from. */
  readonly #unheardIds = new Set<number>();
  #clusterId = 0;
  #failure: unknown;
  #isClosed = false;
  #hasToldRemoval = false;
  #ending: Promise<unknown> = Promise.resolve();
  /** The wait for the next leader, which all calls share. */
  #succession: Promise<void> | undefined;
  /** What is left of `settlingMs`. A stop hands over twice: while the port still serves, and in `close`. */
  #settlingLeftMs = settlingMs;

  private constructor(options: SchedulerMemberOptions, log: MemberLog, members: MemberTable) {
    this.#options = options;
    this.#members = members;
    this.#memberId = log.memberId;
    this.#clusterId = log.invitedTo ?? 0;
    const { engine, runtime } = options;
    this.#raft = new MemberRaft({
      engine,
      log,
      members,
      runtime,
      diskStallMs: options.diskStallMs ?? defaultDiskStallMs,
      isUnfit: () => options.isDiskSick?.() === true || options.isStarved?.() === true,
      handOverTo: (memberId) => {
        this.#transferLead(memberId);
        const cause =
          options.isStarved?.() === true ? 'the process is starved of CPU time' : 'the disk hangs or is slow';
        runtime.logger.warn(`${cause}: this member hands the scheduler over`, { to: memberId });
      },
      send: (memberId, messages) => this.#send(memberId, messages),
      onChange: () => this.#follow(),
      onFailure: (cause) => this.#fail(cause),
    });
  }

  /**
   * Goes on as the member that the engine holds; or joins others with an empty database; or begins as the first, with all that a
   * scheduler without members kept.
   *
   * @throws {SchedulerDataError} when the engine holds something else, another version, or damaged data; with code `otherCluster` when a
   * database that is to join others has a cluster of its own.
   */
  static async open(options: SchedulerMemberOptions): Promise<SchedulerMember> {
    const { address, engine, invitation, name } = options;
    const version = await readVersion(engine);
    if (version === layoutVersion && invitation !== undefined) {
      throw new SchedulerDataError('otherCluster', 'the database has a cluster of its own, and cannot join another');
    }
    const log =
      (await MemberLog.open(engine)) ??
      (invitation === undefined
        ? await MemberLog.begin(engine, 1, [memberRecord(1, name, address)])
        : await MemberLog.begin(engine, invitation.memberId, invitation.members, invitation.clusterId));
    const members = new MemberTable();
    await members.load(engine);
    return new SchedulerMember(options, log, members);
  }

  /** Whether the engine holds data of a scheduler or member, in which case it must not join a cluster again. */
  static async hasData(engine: Engine): Promise<boolean> {
    return (await MemberLog.open(engine)) !== undefined || (await readVersion(engine)) !== undefined;
  }

  get memberId(): number {
    return this.#memberId;
  }

  /** 0 before the state has come. */
  get clusterId(): number {
    if (this.#clusterId === 0) {
      const stored = this.#read('clusterId');
      if (stored !== undefined) this.#clusterId = decodeNumber(stored, 'the cluster id');
    }
    return this.#clusterId;
  }

  /** The scheduler, while this member leads. */
  get core(): SchedulerCore | undefined {
    return this.#core;
  }

  /** The scheduler, each time that this member begins to lead, and undefined when it no longer does. */
  get cores(): Observable<SchedulerCore | undefined> {
    return this.#cores;
  }

  /** The operations of the member's database that wait for the disk. */
  get diskWork(): DiskWork | undefined {
    return this.#options.engine.diskWork;
  }

  /** Why this member cannot go on, if so. */
  get failure(): unknown {
    return this.#failure;
  }

  /** Whether the others have removed this member. */
  get isRemoved(): boolean {
    return this.#members.get(this.#memberId) === undefined;
  }

  /** The leading member, as far as this one knows. */
  get leader(): schedulerpb.Member | undefined {
    const leader = this.#members.get(this.#raft.leader);
    return leader && this.#asMet(leader);
  }

  /** Every member by rising id. */
  get members(): readonly schedulerpb.Member[] {
    return this.#members.all().map((member) => this.#asMet(member));
  }

  /** The clusters that this one has taken the place of. */
  get ancestry(): Ancestry {
    return decodeAncestry(this.#read('ancestry'));
  }

  /** The stores as this member's copy of the state has them. That needs no leader, and may be outdated. */
  async lastKnownStores(): Promise<metapb.Store[]> {
    const pairs = await this.#options.engine.scan(storeRange);
    return pairs.map(({ value }) => decodeStored(metapb.Store, value, 'a store'));
  }

  /** How far timestamps are ahead of the wall clock, rounded up so that it seldom changes; 0 while they follow the clock. */
  get timestampLeadMs(): number {
    const { runtime } = this.#options;
    const mark = this.#read('timestampMark');
    const leadMs = (mark === undefined ? 0 : decodeNumber(mark, 'the timestamp mark')) - runtime.clock.wallMs();
    return leadMs < leadStepMs ? 0 : Math.ceil(leadMs / leadStepMs) * leadStepMs;
  }

  /** The member's status. Only the leader has the scheduler's counts. */
  status(): SchedulerStatus & { readonly memberId: number; readonly isLeading: boolean } {
    const own = { memberId: this.#memberId, isLeading: this.core !== undefined };
    if (this.core !== undefined) return { ...this.core.status(), ...own };
    return {
      ...{ clusterId: this.clusterId, isBootstrapped: false, isHealthy: this.#failure === undefined },
      ...{ storeCount: 0, regionCount: 0, heartbeatsAccepted: 0, heartbeatsRefused: 0, refusedRegionCount: 0, ...own },
    };
  }

  /** Resolves with the scheduler once this member leads; rejects when it cannot go on. */
  whenLeading(): Promise<SchedulerCore> {
    return new Promise((resolve, reject) => {
      const subscription = this.#cores.subscribe({
        next: (core) => {
          if (core === undefined) return;
          resolve(core);
          this.#options.runtime.timers.defer(() => subscription.unsubscribe());
        },
        error: reject,
        complete: () => reject(new SchedulerError('closed', 'the member was closed')),
      });
    });
  }

  /**
   * Resolves when a change of leader that is about to end has ended, or after an election timeout; `undefined` while there is none. A call
   * that waits for this is then served, or learns where. A refusal would send its caller from member to member, with growing pauses.
   */
  whenLeaderChanged(): Promise<void> | undefined {
    const isOver = (): boolean => {
      const isOpening = this.#core === undefined && this.#raft.leader === this.#memberId;
      return this.#isClosed || this.#failure !== undefined || !(isOpening || this.#raft.isChangingLeader);
    };
    if (isOver()) return undefined;
    const plan = { policy: retryPolicies.inProcess, timeoutMs: successionMs };
    this.#succession ??= poll(this.#options.runtime, plan, isOver).then(() => {
      this.#succession = undefined;
    });
    return this.#succession;
  }

  /** Takes in messages of another member of the cluster. */
  receive(clusterId: number, messages: readonly Message[]): void {
    if (clusterId !== this.clusterId) return;
    for (const message of messages) {
      this.#unheardIds.delete(message.from);
      if (message.to === this.#memberId) this.#raft.receive(message);
    }
  }

  /** The members as this one sees them; only the leading one knows how the others fare. */
  describeMembers(): flotillapb.MemberInfo[] {
    const { lastIndex, membership, progress } = this.#raft.status();
    return this.members.map((member) => {
      const known = progress.find(({ id }) => id === member.memberId);
      return flotillapb.MemberInfo.create({
        member,
        isLeader: member.memberId === this.#raft.leader,
        isVoter: membership.incoming.includes(member.memberId),
        isAlive: member.memberId === this.#memberId || (known !== undefined && isAlive(known)),
        silentMs: (known?.inactiveTicks ?? 0) * memberTiming.tickIntervalMs,
        missingChanges: known === undefined ? 0 : Math.max(0, lastIndex - known.match),
        mayLackChange: known !== undefined && this.#raft.mayLackChange(known),
        behindMs: this.#raft.behindMsOf(member.memberId) || undefined,
      });
    });
  }

  /**
   * Adds a member that is reached at `address`; one that was there before and has fallen silent goes. Only the leading member can.
   * Returns undefined when it is to join only `ifNeeded`, and no member is wanted at the address.
   *
   * @throws {SchedulerError} with code `impossible` when a member is alive at the address, `unavailable` when this one does not lead.
   */
  addMember(name: string, address: string, ifNeeded: boolean): Promise<Invitation | undefined> {
    const add = async (): Promise<Invitation | undefined> => {
      const { core, term } = this.#requireLead();
      const { progress } = this.#raft.status();
      const former = this.members.find((member) => memberAddress(member) === address);
      if (former !== undefined) {
        // A caller on a busy machine gives up and asks again. A new member for each repetition would never let an answer be in time.
        if (former.name === name && this.#unheardIds.has(former.memberId)) {
          return { clusterId: core.clusterId, memberId: former.memberId, members: this.members };
        }
        const known = progress.find(({ id }) => id === former.memberId);
        if (former.memberId === this.#memberId || (known !== undefined && known.match > 0 && isAlive(known))) {
          throw new SchedulerError('impossible', `member ${former.memberId} of the scheduler is alive at ${address}`);
        }
      } else if (ifNeeded && this.#planning?.planner.welcomes(address) !== true) {
        return undefined;
      }
      this.#joining = address;
      if (former !== undefined) await this.#change([{ kind: 'remove', nodeId: former.memberId }], term);
      let memberId = await core.ids.allocate();
      while (this.#members.get(memberId) !== undefined) memberId = await core.ids.allocate();
      const member = memberRecord(memberId, name, address);
      await this.#change([{ kind: 'addLearner', nodeId: memberId }], term, encodeMember(member));
      if (this.#storage?.term === term) this.#unheardIds.add(memberId);
      this.#options.runtime.logger.info('a member has joined the scheduler', { memberId, address });
      return { clusterId: core.clusterId, memberId, members: this.members };
    };
    return this.#changes.run(() =>
      add().finally(() => {
        this.#joining = undefined;
      }),
    );
  }

  /**
   * Takes in that a member is reached elsewhere now, or is called otherwise.
   *
   * @throws {SchedulerError} with code `impossible` when there is no such member, `unavailable` when this one does not lead.
   */
  moveMember(memberId: number, name: string, address: string): Promise<void> {
    return this.#changes.run(async () => {
      const { term } = this.#requireLead();
      this.#requireMember(memberId);
      const context = encodeMember(memberRecord(memberId, name, address));
      await this.#change([{ kind: 'update', nodeId: memberId }], term, context);
    });
  }

  /**
   * Removes a member permanently. If that member is the leader, it transfers leadership and fails with `unavailable`; the retry
   * reaches the next leader.
   *
   * @throws {SchedulerError} with code `impossible` and what is in the way, or `unavailable`.
   */
  removeMember(memberId: number): Promise<void> {
    return this.#changes.run(() => this.#remove(memberId, 'it was asked for'));
  }

  /** Hands leadership over where another member can take it, and ends. The engine may be closed then. */
  async close(signal?: AbortSignal): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    // Not awaited, as the core's close would: the other members may have gone already.
    void this.#core?.timestamps.release();
    await this.#endSession();
    await this.handOver(signal);
    await this.#raft.stop();
    await this.#ending;
    if (this.#failure === undefined) this.#cores.complete();
  }

  /**
   * Lets a change of the members end, and asks another member to lead if this one does. Resolves when the others no longer need this
   * member's vote for either, or are not in time, or when `signal` aborts.
   */
  async handOver(signal?: AbortSignal): Promise<void> {
    if (this.#raft.isMembershipUnsettled) await this.#letMembershipSettle(signal);
    const { progress, role } = this.#raft.status();
    const alive = progress.filter((each) => each.id !== this.#memberId && !each.isLearner && isAlive(each));
    // A member that has only just stopped still counts as alive.
    alive.sort((one, other) => other.match - one.match || one.inactiveTicks - other.inactiveTicks);
    const heir = alive.find(({ id }) => this.#raft.behindMsOf(id) < stuckMs) ?? alive[0];
    if (role !== 'leader' || heir === undefined) return;
    this.#transferLead(heir.id);
    await poll(
      this.#options.runtime,
      { policy: retryPolicies.inProcess },
      () => signal?.aborted === true || !this.#raft.isChangingLeader,
    );
    await this.#letMembershipSettle(signal);
  }

  async #letMembershipSettle(signal: AbortSignal | undefined): Promise<void> {
    const { runtime } = this.#options;
    const beganMs = runtime.clock.monotonicMs();
    const plan = { policy: retryPolicies.inProcess, timeoutMs: this.#settlingLeftMs };
    await poll(runtime, plan, () => signal?.aborted === true || !this.#raft.isMembershipUnsettled);
    this.#settlingLeftMs -= runtime.clock.monotonicMs() - beganMs;
  }

  /** The heir gets the release of the timestamps with the log, and so gives out its own without a wait. */
  #transferLead(heirId: number): void {
    void this.#core?.timestamps.release();
    this.#raft.transferLeadership(heirId);
  }

  /** Opens a scheduler when this member has begun to lead, and closes the one of a term that is over. */
  #follow(): void {
    // The constructor of the raft may call before there is one.
    if (this.#isClosed || this.#raft === undefined || this.#failure !== undefined) return;
    if (this.isRemoved && !this.#hasToldRemoval) {
      this.#hasToldRemoval = true;
      this.#options.runtime.logger.info('this member was removed from the scheduler', { memberId: this.#memberId });
    }
    const term = this.#raft.leadingTerm;
    if (this.#storage !== undefined && (this.#storage.term !== term || this.#storage.isOver)) void this.#endSession();
    if (this.#storage === undefined && term !== undefined) void this.#beginSession(term);
  }

  async #beginSession(term: number): Promise<void> {
    const { runtime } = this.#options;
    const storage = new LeaderStorage(this.#options.engine, this.#raft, term);
    this.#storage = storage;
    try {
      const members = {
        runsAt: (address: string) =>
          address === this.#joining || this.members.some((member) => memberAddress(member) === address),
        obstacleToLeaving: (addresses: readonly string[]) => obstacleToLeaving(this.describeMembers(), addresses),
        voterCount: () => this.#raft.status().membership.incoming.length,
      };
      const core = await SchedulerCore.open({ ...this.#options, engine: storage, members });
      core.timestamps.stayReady(() => members.voterCount() > 1);
      if (this.#storage !== storage || this.#failure !== undefined) return await closeQuietly(core);
      if (this.members.length > 1)
        runtime.logger.info('this member leads the scheduler', { memberId: this.#memberId, term });
      this.#core = core;
      this.#planning = {
        planner: new MemberPlanner(core, () => this.describeMembers(), runtime.clock),
        timer: runtime.timers.every(planEveryMs, () => this.#followPlan()),
      };
      this.#cores.next(core);
    } catch (error) {
      if (!isSchedulerError(error, 'unavailable')) this.#fail(error);
      else if (this.#storage === storage) this.#storage = undefined;
    }
  }

  async #endSession(): Promise<void> {
    this.#storage = undefined;
    this.#planning?.timer.cancel();
    this.#planning = undefined;
    this.#unheardIds.clear();
    const { core } = this;
    if (core === undefined) return;
    if (!this.#isClosed) this.#options.runtime.logger.info('this member no longer leads the scheduler');
    this.#core = undefined;
    this.#cores.next(undefined);
    const ending = closeQuietly(core);
    this.#ending = Promise.all([this.#ending, ending]);
    await ending;
  }

  /** Reads a record without throwing, because timers call the getters. A failed read marks the member as failed and returns the last value. */
  #read(name: 'ancestry' | 'clusterId' | 'timestampMark'): Uint8Array | undefined {
    try {
      this.#lastRead.set(name, this.#options.engine.getSync(layoutKeys[name]));
    } catch (error) {
      this.#fail(error);
    }
    return this.#lastRead.get(name);
  }

  /** After a failure a sole member keeps answering reads. Any other member leaves leadership to the healthy ones. */
  #fail(cause: unknown): void {
    if (this.#failure !== undefined || this.#isClosed) return;
    this.#failure = cause;
    this.#options.runtime.logger.fatal('this member of the scheduler cannot go on; a restart is needed', {
      error: cause,
    });
    if (this.members.length > 1) void this.#endSession();
    if (this.core === undefined) this.#cores.error(cause);
  }

  #followPlan(): void {
    if (this.#isTakingStep) return;
    this.#isTakingStep = true;
    this.#changes
      .run(() => this.#takeStep())
      // What is refused now is planned again.
      .catch(() => {})
      .finally(() => {
        this.#isTakingStep = false;
      });
  }

  /** Plans and acts in one turn, so that no other change of the members comes between the two. */
  async #takeStep(): Promise<void> {
    const { core, term } = this.#requireLead();
    if (this.#raft.status().membership.outgoing.length > 0) return;
    const step = this.#planning?.planner.nextStep();
    if (step?.type === 'promote') {
      await this.#change(
        step.ids.map((nodeId) => ({ kind: 'addVoter', nodeId })),
        term,
      );
    } else if (step !== undefined) await this.#remove(step.id, step.reason);
    if (core.emptiedStores().length > 0) await core.buryEmptyStores();
  }

  async #remove(memberId: number, reason: string): Promise<void> {
    const { term } = this.#requireLead();
    this.#requireMember(memberId);
    const { membership, progress } = this.#raft.status();
    const others = progress.filter(({ id, isLearner }) => id !== memberId && !isLearner);
    const alive = others.filter((each) => each.id === this.#memberId || isAlive(each));
    if (membership.incoming.includes(memberId) && 2 * alive.length <= others.length) {
      const message = `cannot remove member ${memberId}: the scheduler would lose its majority, since ${alive.length} of the ${others.length} other voting members answer`;
      throw new SchedulerError('impossible', message);
    }
    if (memberId === this.#memberId) {
      const heir = alive.reduce((best, each) => (each.match > best.match ? each : best));
      this.#transferLead(heir.id);
      throw new SchedulerError('unavailable', `member ${memberId} leads, and hands over before it is removed`);
    }
    await this.#change([{ kind: 'remove', nodeId: memberId }], term);
    this.#options.runtime.logger.info('a member was removed from the scheduler', { memberId, reason });
  }

  #asMet(member: schedulerpb.Member): schedulerpb.Member {
    const address = member.memberId === this.#memberId ? undefined : this.#options.metAt?.(member.memberId);
    return address === undefined ? member : memberRecord(member.memberId, member.name, address);
  }

  #change(steps: readonly ConfChangeStep[], term: number, context: Uint8Array = new Uint8Array(0)): Promise<void> {
    const change: ConfChange = { transition: 'auto', steps, context };
    return this.#raft.changeMembers(change, term);
  }

  #send(memberId: number, messages: readonly Message[]): Promise<boolean> {
    const member = this.#members.get(memberId);
    const address = member === undefined ? undefined : memberAddress(this.#asMet(member));
    if (address === undefined) return Promise.resolve(false);
    return this.#options.network.send(address, this.clusterId, messages);
  }

  #requireLead(): { readonly core: SchedulerCore; readonly term: number } {
    const term = this.#raft.leadingTerm;
    if (term === undefined || this.core === undefined || this.#failure !== undefined) {
      throw new NotLeadingError('this member of the scheduler does not lead');
    }
    return { core: this.core, term };
  }

  #requireMember(memberId: number): void {
    if (this.#members.get(memberId) !== undefined) return;
    throw new SchedulerError('impossible', `the scheduler has no member ${memberId}`);
  }
}

function isAlive({ inactiveTicks, match }: ProgressStatus): boolean {
  return match > 0 && inactiveTicks * memberTiming.tickIntervalMs < aliveMs;
}

/** Closes the core of a former leader. Its pending writes fail, which is harmless. */
async function closeQuietly(core: SchedulerCore): Promise<void> {
  await core.close().catch(() => {});
}

/** The version of the layout; undefined for a database without any state. */
async function readVersion(engine: Engine): Promise<number | undefined> {
  const version = await engine.get(layoutKeys.version);
  if (version === undefined) {
    const [stranger] = await engine.scan({ start: Uint8Array.of(0), limit: 1 });
    // A member's own records come first; without them, and without a version, the data are nobody's that we know.
    if (stranger === undefined || stranger.key[0] === 1) return undefined;
    throw new SchedulerDataError('notASchedulerDatabase', 'the database holds data, but not that of a scheduler');
  }
  const found = decodeNumber(version, 'the layout version');
  if (found === layoutVersion || found === replicatedLayoutVersion) return found;
  const message = `the database has layout version ${found}; this scheduler reads ${layoutVersion} and ${replicatedLayoutVersion}`;
  throw new SchedulerDataError('formatVersionMismatch', message);
}
