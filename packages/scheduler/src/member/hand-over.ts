import { poll, type Runtime, retryPolicies } from '@flotilla/runtime';
import { isAlive } from './member-liveness.ts';
import { type MemberRaft, memberTiming } from './member-raft.ts';

/** A member that has lacked a committed change for this long would not take over in time. */
const stuckMs = 1_000;
/** The longest that calls wait here for the next leader. */
const successionMs = memberTiming.tickIntervalMs * memberTiming.electionTicks;
/** The longest that a member that stops waits for changes of the members to end. */
const settlingMs = 3_000;

/** The dependencies of a hand-over. */
export interface HandOverParts {
  readonly raft: MemberRaft;
  readonly memberId: number;
  readonly runtime: Runtime;
  readonly releaseTimestamps: () => void;
}

/** Hands the lead of the scheduler to another member, and lets calls wait for the next leader. */
export class HandOver {
  readonly #parts: HandOverParts;
  readonly #raft: MemberRaft;
  /** The wait for the next leader, which all calls share. */
  #succession: Promise<void> | undefined;
  /** What is left of `settlingMs`. A stop hands over twice: while the port still serves, and in `close`. */
  #settlingLeftMs = settlingMs;

  constructor(parts: HandOverParts) {
    this.#parts = parts;
    this.#raft = parts.raft;
  }

  /** Resolves when `isOver` holds, or after an election timeout. */
  succession(isOver: () => boolean): Promise<void> {
    const plan = { policy: retryPolicies.inProcess, timeoutMs: successionMs };
    this.#succession ??= poll(this.#parts.runtime, plan, isOver).then(() => {
      this.#succession = undefined;
    });
    return this.#succession;
  }

  /**
   * Lets a change of the members end, and asks another member to lead if this one does. Resolves when the others no longer need this
   * member's vote for either, or are not in time, or when `signal` aborts.
   */
  async run(signal?: AbortSignal): Promise<void> {
    if (this.#raft.isMembershipUnsettled) await this.#letMembershipSettle(signal);
    const { progress, role } = this.#raft.status();
    const alive = progress.filter((each) => each.id !== this.#parts.memberId && !each.isLearner && isAlive(each));
    // A member that has only just stopped still counts as alive.
    alive.sort((one, other) => other.match - one.match || one.inactiveTicks - other.inactiveTicks);
    const heir = alive.find(({ id }) => this.#raft.behindMsOf(id) < stuckMs) ?? alive[0];
    if (role !== 'leader' || heir === undefined) return;
    this.transferLead(heir.id);
    await poll(
      this.#parts.runtime,
      { policy: retryPolicies.inProcess },
      () => signal?.aborted === true || !this.#raft.isChangingLeader,
    );
    await this.#letMembershipSettle(signal);
  }

  /** The heir gets the release of the timestamps with the log, and so gives out its own without a wait. */
  transferLead(heirId: number): void {
    this.#parts.releaseTimestamps();
    this.#raft.transferLeadership(heirId);
  }

  async #letMembershipSettle(signal: AbortSignal | undefined): Promise<void> {
    const { runtime } = this.#parts;
    const beganMs = runtime.clock.monotonicMs();
    const plan = { policy: retryPolicies.inProcess, timeoutMs: this.#settlingLeftMs };
    await poll(runtime, plan, () => signal?.aborted === true || !this.#raft.isMembershipUnsettled);
    this.#settlingLeftMs -= runtime.clock.monotonicMs() - beganMs;
  }
}
