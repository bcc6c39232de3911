import type { AsyncResource } from 'node:async_hooks';
import { assert, type TimerHandle } from '@flotilla/runtime';
import { type CallSubject, TransactionError } from '@flotilla/txn-client';
import { HandlerContext } from './handler-context.ts';
import { JobAttempt } from './job-attempt.ts';
import { isPermanent, jobErrorOf } from './job-errors.ts';
import { JobPrefetch } from './job-prefetch.ts';
import type { RunningJob } from './queue-calls.ts';
import type { QueueClock } from './queue-clock.ts';
import { limits } from './queue-limits.ts';
import { type HeldJob, idAt, isPosition } from './queue-records.ts';
import type { WorkSettings } from './work-settings.ts';
import type { WorkerReports } from './worker-reports.ts';
import type { Outcome, TakenJob } from './worker-round.ts';

/** What runs jobs, and who hears of their ends. */
export interface RunnerDependencies<Value> {
  readonly handler: (job: RunningJob<Value>) => unknown;
  readonly decode: (id: string, content: Uint8Array | undefined) => Value;
  /** The queue, if its calls are observed. */
  readonly subject?: CallSubject | undefined;
  readonly settings: WorkSettings<Value>;
  readonly clock: QueueClock;
  readonly reports: WorkerReports<Value>;
  /** Whether the worker is sure that no other worker can have its jobs. */
  readonly trustsLease: () => boolean;
  /** A slot is free, or there is an outcome to record. */
  readonly onChange: () => void;
}

const done: Outcome = { type: 'done' };
const givenBack: Outcome = { type: 'givenBack' };

/**
 * The jobs that a worker holds, by their pickups.
 *
 * Invariants: each held pickup is in exactly one of `#waiting`, `#running` and `outcomes`. Pickups begin in ascending order, and only while
 * the lease is trusted. No job waits while a slot is free. At most one pickup without an outcome is of a poison job.
 */
export class JobRunner<Value> {
  readonly #held = new Map<number, HeldJob>();
  readonly #outcomes = new Map<number, Outcome>();
  #waiting: { readonly job: TakenJob; readonly untilMs: number }[] = [];
  readonly #running = new Map<number, JobAttempt<Value>>();
  /** The attempts that take up slots, also those whose pickups were lost. */
  readonly #slots = new Set<JobAttempt<Value>>();
  /** The held pickups of jobs that an earlier worker has lost. */
  readonly #onceLost = new Set<number>();
  #poisonPickup = -1;
  #lastBegun = -1;
  readonly #deps: RunnerDependencies<Value>;
  readonly #context = new HandlerContext();
  readonly #prefetcher: JobPrefetch;
  #staleTimer: TimerHandle | undefined;

  constructor(deps: RunnerDependencies<Value>) {
    this.#deps = deps;
    this.#prefetcher = new JobPrefetch(deps.settings.concurrency);
  }

  get held(): ReadonlyMap<number, HeldJob> {
    return this.#held;
  }

  /** The pickups that have ended and are not yet recorded. */
  get outcomes(): ReadonlyMap<number, Outcome> {
    return this.#outcomes;
  }

  get firstWaitingPickup(): number | undefined {
    return this.#waiting[0]?.job.held.claim;
  }

  get holdsJobs(): boolean {
    return this.#running.size + this.#waiting.length > 0;
  }

  get runsPoisonJob(): boolean {
    return this.#running.has(this.#poisonPickup);
  }

  /** Whether the next round has jobs to put back that have not run. */
  get givesBack(): boolean {
    return [...this.#outcomes.values()].includes(givenBack);
  }

  get hasHandlers(): boolean {
    return this.#slots.size > 0;
  }

  get freeSlots(): number {
    return this.#deps.settings.concurrency - this.#slots.size;
  }

  /** How many jobs the worker keeps beyond its slots. Under a rate, jobs have to begin when they are taken. */
  get prefetch(): number {
    return this.#deps.settings.rate !== undefined || this.#onceLost.size > 0 ? 0 : this.#prefetcher.prefetch;
  }

  /** How many jobs to take beyond the free slots. */
  get wantedPrefetch(): number {
    return Math.max(0, this.prefetch - this.#waiting.length);
  }

  /** Whether the next round can wait. The prefetched jobs begin or go back soon, and either calls `onChange`. */
  outlastsRound(roundMs: number): boolean {
    return this.#prefetcher.outlastsRound(this.#waiting.length, roundMs);
  }

  /** Whether this is an attempt of this runner, and its handler still runs. */
  isRunning(attempt: object | undefined): boolean {
    return this.#slots.has(attempt as JobAttempt<Value>);
  }

  /** Takes over the jobs that a round has taken, and begins them as slots become free. */
  run(jobs: readonly TakenJob[]): void {
    const { clock } = this.#deps;
    const untilMs = clock.localMs() + limits.maxSlotWaitMs;
    this.#hold(jobs, untilMs);
    this.#fillSlots();
    if (jobs.length === 0 || this.#waiting.length === 0) return;
    this.#staleTimer?.cancel();
    this.#staleTimer = clock.at(untilMs, () => this.giveBack());
  }

  /** Gives back the jobs that wait for a slot, and those that a round has just taken. */
  giveBack(taken: readonly TakenJob[] = []): void {
    if (this.#waiting.length > 0) this.#prefetcher.reset();
    this.#hold(taken, 0);
    for (const { job } of this.#waiting) this.#outcomes.set(job.held.claim, givenBack);
    this.#waiting = [];
    this.#staleTimer?.cancel();
    this.#deps.onChange();
  }

  /** Aborts the signals of the running jobs. Their outcomes still count if the lease turns out to have held. */
  distrustLease(): void {
    this.giveBack();
    for (const attempt of this.#running.values()) attempt.abort(leaseError());
  }

  /** Gives all jobs back, and no longer waits for their handlers. */
  abandon(reason: Error): void {
    this.giveBack();
    for (const attempt of [...this.#slots]) {
      attempt.abort(reason);
      this.#end(attempt, givenBack);
    }
  }

  /** Forgets pickups whose outcomes are recorded. */
  forget(pickups: Iterable<number>): void {
    for (const pickup of pickups) {
      this.#outcomes.delete(pickup);
      this.#held.delete(pickup);
      this.#onceLost.delete(pickup);
    }
  }

  /** Forgets pickups that the stored lease no longer has. */
  lose(pickups: ReadonlySet<number>, reason: Error): void {
    const attempts = [...pickups].flatMap((pickup) => this.#running.get(pickup) ?? []);
    this.#waiting = this.#waiting.filter(({ job }) => !pickups.has(job.held.claim));
    for (const pickup of pickups) this.#running.delete(pickup);
    this.forget(pickups);
    for (const attempt of attempts) attempt.abort(reason);
  }

  #hold(jobs: readonly TakenJob[], untilMs: number): void {
    for (const job of jobs) {
      const { claim: pickup, isSuspect, state } = job.held;
      assert(!(isSuspect && this.runsPoisonJob), 'a worker runs one poison job at a time', { claim: pickup });
      if (isSuspect) this.#poisonPickup = pickup;
      if (state.isLost) this.#onceLost.add(pickup);
      this.#held.set(pickup, job.held);
      this.#waiting.push({ job, untilMs });
    }
    const known = this.#waiting.length + this.#running.size + this.#outcomes.size;
    assert(known === this.#held.size, 'each held job waits, runs or has an outcome', { known, held: this.#held.size });
  }

  #fillSlots(): void {
    const { clock, trustsLease } = this.#deps;
    for (let next = this.#waiting[0]; next !== undefined && this.freeSlots > 0; next = this.#waiting[0]) {
      // Handlers that never wait keep timers from firing.
      if (clock.localMs() > next.untilMs || !trustsLease()) this.giveBack();
      else {
        this.#waiting.shift();
        this.#begin(next.job);
      }
    }
  }

  #begin({ content, held }: TakenJob): void {
    const { clock, decode, handler, settings, subject } = this.#deps;
    const { claim: pickup, place } = held;
    assert(pickup > this.#lastBegun, 'claims begin once, and in ascending order', {
      claim: pickup,
      last: this.#lastBegun,
    });
    this.#lastBegun = pickup;
    const attempt = new JobAttempt(held, clock.localMs(), this.#refresh);
    const scope = this.#context.newScope();
    this.#running.set(pickup, attempt);
    this.#slots.add(attempt);
    if (settings.timeoutMs !== undefined) {
      attempt.timer = clock.at(attempt.startMs + settings.timeoutMs, () =>
        this.#fail(attempt, scope, this.#timeOut(attempt)),
      );
    }
    const onResolved = (): void => {
      const { postponeMs, timeout } = attempt;
      if (timeout !== undefined) this.#fail(attempt, scope, timeout);
      else this.#end(attempt, postponeMs === undefined ? done : { type: 'postponed', delayMs: postponeMs });
    };
    const handle = (): unknown => {
      const result = handler(attempt.begin(decode(idAt(place), content)));
      return settings.timeoutMs === undefined ? result : this.#timed(attempt, result, settings.timeoutMs);
    };
    const factsOf = () => {
      const id = idAt(place);
      return { id, hasOwnId: !isPosition(id), attempt: attempt.number, traceParent: held.state.trace };
    };
    this.#context
      .enter(scope, attempt, subject === undefined ? handle : () => subject.job(factsOf, handle))
      .then(onResolved, (error: unknown) => this.#fail(attempt, scope, attempt.timeout ?? error));
  }

  /**
   * Looks at the clock when a handler resolves, since no timer fires while it blocks. A handler that had ended when it returned is not
   * charged with the handlers that begin in the same turn: only the reaction to a settled promise comes before the next microtask.
   */
  #timed(attempt: JobAttempt<Value>, result: unknown, timeoutMs: number): Promise<void> {
    const { clock } = this.#deps;
    let endMs: number | undefined = clock.localMs();
    const timed = Promise.resolve(result).then(() => {
      if (!attempt.hasEnded && (endMs ?? clock.localMs()) > attempt.startMs + timeoutMs) this.#timeOut(attempt);
    });
    void Promise.resolve().then(() => {
      endMs = undefined;
    });
    return timed;
  }

  readonly #refresh = (attempt: JobAttempt<Value>): void => {
    const { clock, settings, trustsLease } = this.#deps;
    const { timeoutMs = Number.POSITIVE_INFINITY } = settings;
    if (clock.localMs() > attempt.startMs + timeoutMs) this.#timeOut(attempt);
    else if (!trustsLease()) attempt.abort(leaseError());
  };

  /** Aborts the signal with the error that `AbortSignal.timeout` has. */
  #timeOut(attempt: JobAttempt<Value>): Error {
    const text = `the job has taken more than ${this.#deps.settings.timeoutMs} ms (timeoutMs)`;
    attempt.timeout ??= new DOMException(text, 'TimeoutError');
    attempt.abort(attempt.timeout);
    return attempt.timeout;
  }

  #fail(attempt: JobAttempt<Value>, scope: AsyncResource, thrown: unknown): void {
    const { reports, settings } = this.#deps;
    // The timeout has been reported, and what the handler throws after it is only its echo.
    if (attempt.hasEnded && attempt.timeout !== undefined) return;
    const error = jobErrorOf(thrown);
    const isLast = attempt.number >= settings.attempts || isPermanent(thrown);
    const retryInMs = isLast ? undefined : this.#pauseMs(attempt, thrown);
    scope.runInAsyncScope(() => reports.attemptFailed(thrown, attempt.job));
    this.#end(attempt, { type: 'threw', error, retryInMs });
  }

  #pauseMs(attempt: JobAttempt<Value>, thrown: unknown): number {
    try {
      return this.#deps.settings.pauseMs(attempt.number, thrown);
    } catch (mistake) {
      this.#deps.reports.trouble(mistake);
      return limits.defaultBackoffMs;
    }
  }

  /** Frees the attempt's slot. Only the first end of an attempt counts. */
  #end(attempt: JobAttempt<Value>, outcome: Outcome): void {
    if (!this.#slots.delete(attempt)) return;
    const { claim: pickup } = attempt.held;
    attempt.hasEnded = true;
    attempt.timer?.cancel();
    if (this.#running.delete(pickup)) this.#outcomes.set(pickup, outcome);
    this.#prefetcher.noteJob(this.#deps.clock.localMs() - attempt.startMs);
    this.#fillSlots();
    this.#deps.onChange();
  }
}

function leaseError(): Error {
  return new TransactionError('unavailable', 'the lease was not renewed in time');
}
