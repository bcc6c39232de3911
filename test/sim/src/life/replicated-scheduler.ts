import type { SchedulerCore, SchedulerMember } from '@flotilla/scheduler';
import { SchedulerError } from '@flotilla/scheduler-client';
import { SimulatedScheduler } from '../balancing/simulated-scheduler.ts';

/** The scheduler of a cluster whose nodes run its members. Calls go to the member that has begun to lead last. */
export class ReplicatedScheduler extends SimulatedScheduler {
  #leader: SchedulerMember | undefined;

  /** @throws {SchedulerError} with code `unavailable` while no member leads. */
  get leader(): SchedulerMember {
    if (this.#leader?.core === undefined) throw new SchedulerError('unavailable', 'no member of the scheduler leads');
    return this.#leader;
  }

  get core(): SchedulerCore {
    return this.leader.core!;
  }

  get isRunning(): boolean {
    return this.#leader?.core !== undefined;
  }

  carries(): boolean {
    return this.isRunning;
  }

  /** Sends calls to a member whenever it leads. */
  follow(member: SchedulerMember): void {
    member.cores.subscribe((core) => {
      if (core === undefined) return;
      this.#leader = member;
      this.clusterId = core.clusterId;
      core.orders.subscribe((order) => this.orders.next(order));
    });
  }

  /** Hears that a member's process has ended. */
  forget(member: SchedulerMember | undefined): void {
    if (member === undefined || member !== this.#leader) return;
    this.#leader = undefined;
    this.failCalls();
  }
}
