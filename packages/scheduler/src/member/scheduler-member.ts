import type { DiskWork, Engine } from '@flotilla/engine';
import { flotillapb, metapb, type schedulerpb } from '@flotilla/protocol';
import type { Message } from '@flotilla/raft';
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
import { HandOver } from './hand-over.ts';
import { LeaderStorage } from './leader-storage.ts';
import { obstacleToLeaving } from './leaving-obstacle.ts';
import { isAlive } from './member-liveness.ts';
import { MemberLog } from './member-log.ts';
import { MemberRaft, memberTiming } from './member-raft.ts';
import { memberRecord } from './member-record.ts';
import { MemberTable } from './member-table.ts';
import { type Invitation, MembershipChanges } from './membership-changes.ts';

/** Carries messages between members. */
export interface MemberNetwork {
  /** Sends messages of one cluster to a member, or loses them; resolves with whether they have arrived. Never rejects. */
  send(address: string, clusterId: number, messages: readonly Message[]): Promise<boolean>;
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

const leadStepMs = 10_000;
const defaultDiskStallMs = 1_000;

/**
 * One of the members that replicate a scheduler. Each has the state on disk; the one that leads has a `SchedulerCore` over it,
 * which is opened anew at each change of leader, as after a restart: state that comes only from heartbeats is rebuilt from the
 * next ones.
 */
export class SchedulerMember {
  /** Adds, moves and removes members. */
  readonly membership: MembershipChanges;
  readonly #handOver: HandOver;
  readonly #options: SchedulerMemberOptions;
  readonly #raft: MemberRaft;
  readonly #members: MemberTable;
  readonly #memberId: number;
  readonly #cores = new BehaviorSubject<SchedulerCore | undefined>(undefined);
  readonly #failed = Promise.withResolvers<unknown>();
  /** The last value that `#read` got for each record. */
  readonly #lastRead = new Map<string, Uint8Array | undefined>();
  /** The current value of `#cores`. It is kept apart because the subject's `value` throws once the subject has emitted an error. */
  #core: SchedulerCore | undefined;
  #storage: LeaderStorage | undefined;
  #clusterId = 0;
  #failure: unknown;
  #isClosed = false;
  #hasToldRemoval = false;
  #ending: Promise<unknown> = Promise.resolve();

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
        this.#handOver.transferLead(memberId);
        const cause =
          options.isStarved?.() === true ? 'the process is starved of CPU time' : 'the disk hangs or is slow';
        runtime.logger.warn(`${cause}: this member hands the scheduler over`, { to: memberId });
      },
      send: (memberId, messages) => this.#send(memberId, messages),
      onChange: () => this.#follow(),
      onFailure: (cause) => this.#fail(cause),
    });
    const shared = { raft: this.#raft, memberId: this.#memberId, runtime };
    this.#handOver = new HandOver({ ...shared, releaseTimestamps: () => void this.#core?.timestamps.release() });
    this.membership = new MembershipChanges({
      ...shared,
      members: () => this.members,
      has: (memberId) => members.get(memberId) !== undefined,
      describeMembers: () => this.describeMembers(),
      requireLead: () => this.#requireLead(),
      sessionTerm: () => this.#storage?.term,
      transferLead: (heirId) => this.#handOver.transferLead(heirId),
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

  /** Resolves with `failure` once there is one. */
  get failed(): Promise<unknown> {
    return this.#failed.promise;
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
    return this.#handOver.succession(isOver);
  }

  /** Takes in messages of another member of the cluster. */
  receive(clusterId: number, messages: readonly Message[]): void {
    if (clusterId !== this.clusterId) return;
    for (const message of messages) {
      this.membership.noteHeard(message.from);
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

  /** See `HandOver.run`. */
  handOver(signal?: AbortSignal): Promise<void> {
    return this.#handOver.run(signal);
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
        runsAt: (address: string) => this.membership.runsAt(address),
        obstacleToLeaving: (addresses: readonly string[]) => obstacleToLeaving(this.describeMembers(), addresses),
        voterCount: () => this.#raft.status().membership.incoming.length,
      };
      const core = await SchedulerCore.open({ ...this.#options, engine: storage, members });
      core.timestamps.stayReady(() => members.voterCount() > 1);
      if (this.#storage !== storage || this.#failure !== undefined) return await closeQuietly(core);
      if (this.members.length > 1)
        runtime.logger.info('this member leads the scheduler', { memberId: this.#memberId, term });
      this.#core = core;
      this.membership.begin(core);
      this.#cores.next(core);
    } catch (error) {
      if (!isSchedulerError(error, 'unavailable')) this.#fail(error);
      else if (this.#storage === storage) this.#storage = undefined;
    }
  }

  async #endSession(): Promise<void> {
    if (this.#storage !== undefined) this.membership.end();
    this.#storage = undefined;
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
    this.#failed.resolve(cause);
    this.#options.runtime.logger.fatal('this member of the scheduler cannot go on; a restart is needed', {
      error: cause,
    });
    if (this.members.length > 1) void this.#endSession();
    if (this.core === undefined) this.#cores.error(cause);
  }

  #asMet(member: schedulerpb.Member): schedulerpb.Member {
    const address = member.memberId === this.#memberId ? undefined : this.#options.metAt?.(member.memberId);
    return address === undefined ? member : memberRecord(member.memberId, member.name, address);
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
