import type { SimulatedRuntime, Timers } from '@flotilla/runtime';
import { PermanentError, type RunningJob, TransactionError } from '@flotilla/transaction';
import { type JobLedger, postponeMs, type Task, type Witness } from './job-ledger.ts';

/** The value of the schedules' jobs, with the name of the schedule as its padding. */
export const tickTask: Task = { name: 'tick', ms: 0, throws: 0, padding: '' };
/** The pattern of the schedules. */
export const tickCron = '*/2 * * * * *';
const tickMs = 2_000;

/** What tasks can do to the process of their worker. */
export interface WorkerProcess {
  readonly runtime: SimulatedRuntime;
  /** Timers that go on while the process is blocked. */
  readonly worldTimers: Timers;
  die(): void;
  close(): Promise<void>;
  /** An orderly end is no death. */
  isDead(): boolean;
}

/** The handler and the `onError` of one worker, which tell the ledger. */
export class TaskWorker implements Witness {
  readonly #ledger: JobLedger;
  readonly #timers: Timers;
  readonly #process: WorkerProcess | undefined;
  #lastLossMs = Number.NEGATIVE_INFINITY;

  /** Without a `process`, tasks do the worker no harm. */
  constructor(ledger: JobLedger, timers: Timers, process?: WorkerProcess) {
    this.#ledger = ledger;
    this.#timers = timers;
    this.#process = process;
  }

  readonly hear = (error: unknown): void => {
    if (!(error instanceof TransactionError)) return;
    if (error.code === 'outcomeUnknown' || /has lost|without recording/.test(error.message))
      this.#lastLossMs = this.#ledger.nowMs;
  };

  isExcusedSince(ms: number): boolean {
    return this.#lastLossMs >= ms || this.#process?.isDead() === true;
  }

  async handle(job: RunningJob<Task>): Promise<void> {
    const process = this.#process;
    const { ms, name, padding, quirk, throws } = job.value;
    // The code of a dead process goes on up to its next timer.
    if (process?.isDead() === true) return new Promise(() => {});
    if (name === tickTask.name) return this.#ledger.occurring(padding, occurrenceOf(job.id), job.id);
    const end = this.#ledger.running({ ...job }, this);
    const isFirstCall = this.#ledger.callsOf(name) === 1;
    const blocked = quirk === 'blocksWorker' && isFirstCall ? process : undefined;
    if (quirk === 'killsWorker') process?.die();
    if (quirk === 'closesWorker' && isFirstCall) await this.#awaitClose();
    blocked?.runtime.pause();
    await (blocked?.worldTimers ?? this.#timers).sleep(ms);
    // The timers that fell due run only after the handler has looked at its signal.
    blocked?.runtime.resume();
    if (quirk === 'postpones' && isFirstCall) {
      end('postponed');
      return job.postpone(postponeMs);
    }
    if (job.attempt > throws && quirk !== 'overruns') return end('done');
    end(quirk === 'failsForGood' ? 'failedForGood' : 'threw');
    throw quirk === 'failsForGood' ? new PermanentError('the task cannot succeed') : new Error('the task fails');
  }

  async #awaitClose(): Promise<void> {
    const timer = this.#timers.after(1_000, () =>
      this.#ledger.complaints.push("a handler waits for its own worker's close"),
    );
    await this.#process?.close();
    timer.cancel();
  }
}

/** A made-up id begins with the timestamp at which its job was added. */
function occurrenceOf(id: string): number {
  return Math.floor(Number(BigInt(`0x${id.slice(0, 16)}`) >> 18n) / tickMs);
}
