import type { MachineLeadership } from '@flotilla/raftstore';
import type { Runtime } from '@flotilla/runtime';
import { InheritedLeases, type LeaseNotes } from './inherited-leases.ts';
import type { Lease, LeaseObserver, LeaseTable } from './lease-table.ts';

/** The parts of the machine that a lessor uses. */
export interface LessorOptions {
  readonly clock: Runtime['clock'];
  /** The leases as applied; another table after a snapshot. */
  readonly leases: () => LeaseTable;
  /** Logs the end of leases; resolves once it was applied, or was refused, or nobody knows. Never rejects. */
  readonly expire: (leases: readonly Lease[]) => Promise<void>;
  readonly standstillMs: number;
  readonly expireBatch: number;
  readonly notes?: (() => LeaseNotes | undefined) | undefined;
}

/** A lease whose expiry is being timed. */
interface TimedLease {
  readonly lease: Lease;
  /** By the lessor's time. */
  deadlineMs: number;
}

/** Deadlines are looked at in steps of this many milliseconds. */
const stepMs = 100;
/** The furthest step ahead: a lease that ended early is forgotten by then. */
const maxStepsAhead = 600;
/**
 * Proposals that may be under way at once. Each takes as long as the log's way to the disks of a majority, so that one after another
 * they would have the last of many leases end long after its time; and what was proposed later waits behind all of them.
 */
const maxProposals = 8;

/**
 * Times the leases while this replica leads, and proposes the expiry of those that were not kept alive.
 *
 * Invariants: a lease never ends earlier than its whole time after it was granted or last kept alive here, or after
 * this replica began to lead, not counting time in which this replica stood still. Once its end was proposed it is kept
 * alive no more. With `notes`, only the first term after a renewal restarts a lease's time: see `inherited-leases.ts`.
 */
export class Lessor implements LeaseObserver {
  readonly #options: LessorOptions;
  #term: number | undefined;
  readonly #timed = new Map<bigint, TimedLease>();
  /** Leases by the step at which to check them; by then a lease may have been renewed or revoked. */
  readonly #steps = new Map<number, TimedLease[]>();
  #nextStep = 0;
  /** Leases whose time is over, and whose end has yet to be proposed. */
  readonly #due = new Map<bigint, Lease>();
  /** Leases whose expiry is proposed, and not known to have been applied or refused. */
  readonly #proposed = new Map<bigint, Lease>();
  #proposals = 0;
  /** The clock when the lessor's time was last brought up to it. */
  #clockMs: number;
  #timeMs = 0;
  #inherited: InheritedLeases | undefined;

  constructor(options: LessorOptions) {
    this.#options = options;
    this.#clockMs = options.clock.monotonicMs();
  }

  get isProposing(): boolean {
    return this.#proposals > 0;
  }

  /** Tracks leadership: every lease gets its full ttl again at the beginning of a term. */
  follow(leadership: MachineLeadership | undefined): void {
    if (leadership?.term === this.#term) return;
    this.#term = leadership?.term;
    this.#timed.clear();
    this.#steps.clear();
    this.#due.clear();
    if (this.#term === undefined) return;
    this.#clockMs = this.#options.clock.monotonicMs();
    this.#nextStep = stepOf(this.#timeMs);
    const notes = this.#options.notes?.();
    this.#inherited =
      notes && new InheritedLeases(notes, this.#term, this.#options.leases().all(), this.#options.clock);
    for (const lease of this.#options.leases().all()) this.granted(lease);
  }

  /** Some time has passed. */
  tick(leadership: MachineLeadership | undefined): void {
    this.follow(leadership);
    if (this.#term === undefined) return;
    const now = stepOf(this.#advance());
    for (; this.#nextStep < now; this.#nextStep += 1) {
      const timed = this.#steps.get(this.#nextStep);
      if (timed === undefined) continue;
      this.#steps.delete(this.#nextStep);
      for (const item of timed) this.#look(item);
    }
    this.#propose();
  }

  /** Some time has passed in which no lease could be renewed. */
  standStill(leadership: MachineLeadership | undefined): void {
    this.follow(leadership);
    this.#clockMs = this.#options.clock.monotonicMs();
  }

  granted(lease: Lease): void {
    if (this.#term === undefined) return;
    const leftMs = this.#inherited?.leftMs(lease) ?? lease.ttlSeconds * 1_000;
    const timed = { lease, deadlineMs: this.#advance() + leftMs };
    this.#timed.set(lease.id, timed);
    if (leftMs < 0) this.#due.set(lease.id, lease);
    else this.#lookLater(timed);
  }

  ended(id: bigint): void {
    this.#timed.delete(id);
    this.#due.delete(id);
  }

  /** Starts a lease's time afresh; false when its end has been decided upon. For a lease that is there, while leading. */
  keepAlive(lease: Lease): boolean {
    const timed = this.#timed.get(lease.id);
    if (timed === undefined || this.#isEnding(lease)) return false;
    this.#inherited?.renewed(lease);
    timed.deadlineMs = this.#advance() + lease.ttlSeconds * 1_000;
    return true;
  }

  /** The remaining time of a lease; 0 once its expiry has been decided. */
  remainingMs(lease: Lease): number {
    const timed = this.#timed.get(lease.id);
    if (timed === undefined || this.#isEnding(lease)) return 0;
    return Math.max(0, timed.deadlineMs - this.#advance());
  }

  #isEnding({ id, grantIndex }: Lease): boolean {
    return this.#due.has(id) || this.#proposed.get(id)?.grantIndex === grantIndex;
  }

  /** Brings the lessor's time up to the clock, but for time in which this replica stood still; returns it. */
  #advance(): number {
    const now = this.#options.clock.monotonicMs();
    const passed = now - this.#clockMs;
    this.#timeMs += passed > this.#options.standstillMs ? stepMs : passed;
    this.#clockMs = now;
    return this.#timeMs;
  }

  #lookLater(timed: TimedLease): void {
    const step = Math.min(Math.max(stepOf(timed.deadlineMs), this.#nextStep), this.#nextStep + maxStepsAhead);
    this.#steps.getOrInsert(step, []).push(timed);
  }

  #look(timed: TimedLease): void {
    const { lease, deadlineMs } = timed;
    if (this.#timed.get(lease.id) !== timed) return;
    if (deadlineMs <= this.#timeMs) this.#due.set(lease.id, lease);
    else this.#lookLater(timed);
  }

  /** Proposes the end of all leases that are due, in batches, as far as there may be proposals. */
  #propose(): void {
    while (this.#proposals < maxProposals && this.#term !== undefined) {
      const leases = this.#takeBatch();
      if (leases.length === 0) return;
      this.#proposals += 1;
      void this.#options.expire(leases).then(() => this.#proposalEnded(leases));
    }
  }

  #takeBatch(): Lease[] {
    const { expireBatch } = this.#options;
    const batch: Lease[] = [];
    let keys = 0;
    for (const lease of this.#due.values()) {
      if (batch.length >= expireBatch || (keys > 0 && keys + lease.keys.size > expireBatch)) break;
      // Proposed in an earlier term, and perhaps in the log.
      if (this.#proposed.get(lease.id)?.grantIndex === lease.grantIndex) continue;
      keys += lease.keys.size;
      batch.push(lease);
    }
    for (const lease of batch) {
      this.#due.delete(lease.id);
      this.#proposed.set(lease.id, lease);
    }
    return batch;
  }

  #proposalEnded(leases: readonly Lease[]): void {
    this.#proposals -= 1;
    let isProgress = false;
    for (const lease of leases) {
      if (this.#proposed.get(lease.id) === lease) this.#proposed.delete(lease.id);
      if (this.#term === undefined) continue;
      const current = this.#options.leases().get(lease.id);
      // Perhaps nobody knows whether the proposal is in the log: the lease must not be kept alive, so its end is proposed again.
      if (current?.grantIndex === lease.grantIndex) this.#due.set(lease.id, current);
      else isProgress = true;
    }
    // Without progress the next tick is soon enough.
    if (isProgress) this.#propose();
  }
}

function stepOf(timeMs: number): number {
  return Math.floor(timeMs / stepMs);
}
