// The one rule by which a migration or a schema change passes to another process: its holder keeps changing a record, and a waiter takes over
// once it has seen that record unchanged for the time of the lease, by its own monotonic clock. So no two clocks are ever compared.
// Nobody waits for a holder that is known to be dead, as after a directory is opened alone again.
//
// The rule only decides when. A holder that was merely slow may go on, so each user of the rule keeps its data safe by transactions.
import type { Runtime } from '@flotilla/runtime';

/** A holder changes its record about this often within a lease, or more often. */
export const renewalsPerLease = 4;

/** The pause between two looks of a caller who waits for a holder. */
export const leasePollMs = 100;

/** What one waiter has seen of another process's lease. */
export class LeaseWatch {
  readonly #clock: Runtime['clock'];
  readonly #pollMs: number;
  #last: { readonly version: string; readonly atMs: number; readonly unchangedMs: number } | undefined;

  /** `pollMs` is the waiter's usual pause between two looks. */
  constructor(clock: Runtime['clock'], pollMs = leasePollMs) {
    this.#clock = clock;
    this.#pollMs = pollMs;
  }

  /** Takes in the version of the holder's record that was just read, and returns whether the lease has run out. */
  look(version: string, leaseMs: number): boolean {
    const atMs = this.#clock.monotonicMs();
    const last = this.#last;
    // A long gap between two looks may be an outage, in which the holder could not write either.
    const maxGapMs = Math.max(this.#pollMs, leaseMs / renewalsPerLease);
    const unchangedMs = last?.version === version ? last.unchangedMs + Math.min(atMs - last.atMs, maxGapMs) : 0;
    this.#last = { version, atMs, unchangedMs };
    return unchangedMs >= leaseMs;
  }
}
