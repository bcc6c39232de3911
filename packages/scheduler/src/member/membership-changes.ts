import type { flotillapb, schedulerpb } from '@flotilla/protocol';
import type { ConfChange, ConfChangeStep } from '@flotilla/raft';
import type { Runtime, TimerHandle } from '@flotilla/runtime';
import { memberAddress, SchedulerError } from '@flotilla/scheduler-client';
import type { SchedulerCore } from '../scheduler-core.ts';
import { SerialRunner } from '../serial-runner.ts';
import { isAlive } from './member-liveness.ts';
import { MemberPlanner } from './member-planner.ts';
import type { MemberRaft } from './member-raft.ts';
import { encodeMember, memberRecord } from './member-record.ts';

/** The leader's answer to a joining member. */
export interface Invitation {
  readonly clusterId: number;
  readonly memberId: number;
  /** All members, the new one among them. */
  readonly members: readonly schedulerpb.Member[];
}

/** How often the leading member looks whether the members have to change. */
const planEveryMs = 300;

/** The dependencies of changes of the members. */
export interface MembershipParts {
  readonly raft: Pick<MemberRaft, 'status' | 'changeMembers'>;
  readonly memberId: number;
  readonly runtime: Runtime;
  readonly members: () => readonly schedulerpb.Member[];
  readonly has: (memberId: number) => boolean;
  readonly describeMembers: () => flotillapb.MemberInfo[];
  /** @throws {NotLeadingError} */
  readonly requireLead: () => { readonly core: SchedulerCore; readonly term: number };
  /** The term in which this member has a scheduler, or opens one. */
  readonly sessionTerm: () => number | undefined;
  readonly transferLead: (heirId: number) => void;
}

/** Adds, moves and removes members of the scheduler, one change at a time: on request, and by the plan while this member leads. */
export class MembershipChanges {
  readonly #parts: MembershipParts;
  readonly #raft: MembershipParts['raft'];
  /** Serializes membership changes. */
  readonly #changes = new SerialRunner();
  /** The members that this one has invited in its present term, and has had no message from. */
  readonly #unheardIds = new Set<number>();
  /** The plan of the members and its timer, while this member leads. */
  #planning: { readonly planner: MemberPlanner; readonly timer: TimerHandle } | undefined;
  #isTakingStep = false;
  /** The address of the member that is being added. Its store must not be buried meanwhile. */
  #joining: string | undefined;

  constructor(parts: MembershipParts) {
    this.#parts = parts;
    this.#raft = parts.raft;
  }

  /** This member has begun to lead. */
  begin(core: SchedulerCore): void {
    const { describeMembers, runtime } = this.#parts;
    this.#planning = {
      planner: new MemberPlanner(core, describeMembers, runtime.clock),
      timer: runtime.timers.every(planEveryMs, () => this.#followPlan()),
    };
  }

  /** This member no longer leads. */
  end(): void {
    this.#planning?.timer.cancel();
    this.#planning = undefined;
    this.#unheardIds.clear();
  }

  noteHeard(memberId: number): void {
    this.#unheardIds.delete(memberId);
  }

  /** Whether a member runs at an address, or is being added there. */
  runsAt(address: string): boolean {
    return address === this.#joining || this.#parts.members().some((member) => memberAddress(member) === address);
  }

  /**
   * Adds a member that is reached at `address`; one that was there before and has fallen silent goes. Only the leading member can.
   * Returns undefined when it is to join only `ifNeeded`, and no member is wanted at the address.
   *
   * @throws {SchedulerError} with code `impossible` when a member is alive at the address, `unavailable` when this one does not lead.
   */
  addMember(name: string, address: string, ifNeeded: boolean): Promise<Invitation | undefined> {
    const add = async (): Promise<Invitation | undefined> => {
      const { core, term } = this.#parts.requireLead();
      const former = this.#parts.members().find((member) => memberAddress(member) === address);
      if (former !== undefined) {
        // A caller on a busy machine gives up and asks again. A new member for each repetition would never let an answer be in time.
        if (former.name === name && this.#unheardIds.has(former.memberId)) {
          return { clusterId: core.clusterId, memberId: former.memberId, members: this.#parts.members() };
        }
        this.#refuseAlive(former.memberId, address);
      } else if (ifNeeded && this.#planning?.planner.welcomes(address) !== true) {
        return undefined;
      }
      this.#joining = address;
      if (former !== undefined) await this.#change([{ kind: 'remove', nodeId: former.memberId }], term);
      let memberId = await core.ids.allocate();
      while (this.#parts.has(memberId)) memberId = await core.ids.allocate();
      const member = memberRecord(memberId, name, address);
      await this.#change([{ kind: 'addLearner', nodeId: memberId }], term, encodeMember(member));
      if (this.#parts.sessionTerm() === term) this.#unheardIds.add(memberId);
      this.#parts.runtime.logger.info('a member has joined the scheduler', { memberId, address });
      return { clusterId: core.clusterId, memberId, members: this.#parts.members() };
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
   * @throws {SchedulerError} with code `impossible` when there is no such member or another is alive at the address, `unavailable` when this one does not lead.
   */
  moveMember(memberId: number, name: string, address: string): Promise<void> {
    return this.#changes.run(async () => {
      const { term } = this.#parts.requireLead();
      this.#requireMember(memberId);
      for (const other of this.#parts.members()) {
        if (other.memberId !== memberId && memberAddress(other) === address) this.#refuseAlive(other.memberId, address);
      }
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
    const { core, term } = this.#parts.requireLead();
    if (this.#raft.status().membership.outgoing.length > 0) return;
    const step = this.#planning?.planner.nextStep();
    if (step?.type === 'promote') {
      await this.#change(
        step.ids.map((nodeId) => ({ kind: 'addVoter', nodeId })),
        term,
      );
    } else if (step !== undefined) await this.#remove(step.id, step.reason);
    else {
      const heirId = this.#planning?.planner.preferredLeader();
      if (heirId !== undefined) return this.#parts.transferLead(heirId);
    }
    if (core.emptiedStores().length > 0) await core.buryEmptyStores();
  }

  async #remove(memberId: number, reason: string): Promise<void> {
    const { term } = this.#parts.requireLead();
    this.#requireMember(memberId);
    const { membership, progress } = this.#raft.status();
    const others = progress.filter(({ id, isLearner }) => id !== memberId && !isLearner);
    const alive = others.filter((each) => each.id === this.#parts.memberId || isAlive(each));
    if (membership.incoming.includes(memberId) && 2 * alive.length <= others.length) {
      const message = `cannot remove member ${memberId}: the scheduler would lose its majority, since ${alive.length} of the ${others.length} other voting members answer`;
      throw new SchedulerError('impossible', message);
    }
    if (memberId === this.#parts.memberId) {
      const heir = alive.reduce((best, each) => (each.match > best.match ? each : best));
      this.#parts.transferLead(heir.id);
      throw new SchedulerError('unavailable', `member ${memberId} leads, and hands over before it is removed`);
    }
    await this.#change([{ kind: 'remove', nodeId: memberId }], term);
    this.#parts.runtime.logger.info('a member was removed from the scheduler', { memberId, reason });
  }

  #change(steps: readonly ConfChangeStep[], term: number, context: Uint8Array = new Uint8Array(0)): Promise<void> {
    const change: ConfChange = { transition: 'auto', steps, context };
    return this.#raft.changeMembers(change, term);
  }

  /** A member keeps its address for as long as it answers. */
  #refuseAlive(memberId: number, address: string): void {
    const known = this.#raft.status().progress.find(({ id }) => id === memberId);
    if (memberId === this.#parts.memberId || (known !== undefined && known.match > 0 && isAlive(known))) {
      throw new SchedulerError('impossible', `member ${memberId} of the scheduler is alive at ${address}`);
    }
  }

  #requireMember(memberId: number): void {
    if (this.#parts.has(memberId)) return;
    throw new SchedulerError('impossible', `the scheduler has no member ${memberId}`);
  }
}
