// The record `rate` lists how many jobs have begun when. Each round that takes jobs under a rate rewrites it, so of two such rounds only one commits.
//
// Jobs begin some time after the round that takes them. So they are first listed with the end of their worker's lease, after which they cannot
// begin. The worker's next round follows their beginning, and lists them with its own time. No entry's time is before its jobs began.
import type { Rate } from './queue-calls.ts';
import type { QueueEdit } from './queue-edit.ts';
import { limits } from './queue-limits.ts';

/** `worker` is the key of a lease, until that worker has corrected the time. */
type Starts = readonly [atMs: number, jobs: number, worker?: string];

const rateKey = 'rate';
const isStarts = (starts: Starts): boolean => Number.isFinite(starts[0]) && Number.isInteger(starts[1]);
const isList = (record: Starts[]): boolean => Array.isArray(record) && record.every(isStarts);

/** The jobs that count against a rate, in one round of one worker. */
export class RateWindow {
  readonly #edit: QueueEdit;
  readonly #rate: Rate;
  readonly #worker: string;
  readonly #starts: Starts[];
  readonly #hasCorrections: boolean;

  private constructor(edit: QueueEdit, rate: Rate, worker: string, stored: readonly Starts[]) {
    this.#edit = edit;
    this.#rate = rate;
    this.#worker = worker;
    // The jobs of a dead worker have begun by now, or never will.
    const haveBegun = (owner?: string): boolean =>
      owner === worker || (typeof owner === 'string' && edit.isOfDeadWorker(owner));
    this.#hasCorrections = stored.some(([, , owner]) => haveBegun(owner));
    this.#starts = stored
      .filter(([atMs]) => atMs + rate.perMs >= edit.nowMs)
      .map(([atMs, jobs, owner], at, all) =>
        haveBegun(owner) ? [Math.min(atMs, edit.nowMs), jobs] : (all[at] as Starts),
      );
  }

  static async read(edit: QueueEdit, rate: Rate, worker: string): Promise<RateWindow> {
    return new RateWindow(edit, rate, worker, (await edit.read<Starts[]>(rateKey, isList)) ?? []);
  }

  /** How many jobs may begin now. */
  get room(): number {
    return Math.max(0, this.#rate.jobs - this.#starts.reduce((sum, [, jobs]) => sum + jobs, 0));
  }

  /** The earliest time at which there may be more room. */
  get growsAtMs(): number {
    return this.#starts.reduce((least, [atMs]) => Math.min(least, atMs), this.#edit.nowMs) + this.#rate.perMs + 1;
  }

  /** Lists the jobs that the round has taken, which begin before `untilMs`. */
  write(jobs: number, untilMs: number): void {
    if (jobs === 0 && !this.#hasCorrections) return;
    const steps = new Map<number | string, Starts>();
    for (const starts of this.#starts) {
      const [atMs, count, owner] = starts;
      const step = owner ?? Math.floor((atMs * limits.rateSteps) / this.#rate.perMs);
      const other = steps.get(step);
      steps.set(step, other === undefined ? starts : [Math.max(atMs, other[0]), count + other[1]]);
    }
    if (jobs > 0) steps.set(this.#worker, [untilMs, jobs, this.#worker]);
    this.#edit.records.put(rateKey, JSON.stringify([...steps.values()]));
  }
}
