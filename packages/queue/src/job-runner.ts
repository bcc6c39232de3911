import { shown } from '@flotilla/collection';
import type { Runtime, TimerHandle } from '@flotilla/runtime';
import { HandlerCalls } from './handler-calls.ts';
import { JobPace } from './job-pace.ts';
import type { Job } from './queue-calls.ts';
import { idAt } from './queue-records.ts';
import { defaultBackoffMs, type WorkSettings } from './work-settings.ts';
import type { Outcome, TakenJob } from './worker-round.ts';

/** What runs jobs, and who hears of their ends. */
export interface RunnerDependencies<Value> {
  readonly handler: (job: Job<Value>) => unknown;
  readonly decode: (id: string, content: Uint8Array | undefined) => Value;
  readonly settings: WorkSettings<Value>;
  readonly runtime: Runtime;
  readonly onError: (error: unknown, job?: Job<Value>) => void;
  /** A slot is free, or there is an outcome to record. */
  readonly onChange: () => void;
}

/** A job that has waited for a slot this long goes back, so that another worker can run it. */
const maxWaitMs = 250;
const maxErrorLength = 1_000;
const done: Outcome = { type: 'done' };
const givenBack: Outcome = { type: 'givenBack' };

/** The jobs that a worker holds: waiting for a slot, running, or ended and not yet recorded. All are known by their claims. */
export class JobRunner<Value> {
  readonly outcomes = new Map<number, Outcome>();
  readonly calls = new HandlerCalls();
  readonly #deps: RunnerDependencies<Value>;
  #waiting: { readonly job: TakenJob; readonly untilMs: number }[] = [];
  /** The running jobs that are still this worker's. */
  readonly #running = new Map<number, AbortController>();
  /** Handlers that have not ended, also those of jobs that were lost. */
  #busySlots = 0;
  readonly #pace: JobPace;
  #staleTimer: TimerHandle | undefined;

  constructor(deps: RunnerDependencies<Value>) {
    this.#deps = deps;
    this.#pace = new JobPace(deps.settings.concurrency);
  }

  /** The claims that go on. */
  get kept(): Set<number> {
    return new Set([...this.#running.keys(), ...this.#waiting.map(({ job }) => job.held.claim)]);
  }

  get holdsJobs(): boolean {
    return this.#running.size + this.#waiting.length > 0;
  }

  /** Whether the next round has jobs to put back that have not run. */
  get givesBack(): boolean {
    return [...this.outcomes.values()].includes(givenBack);
  }

  get hasHandlers(): boolean {
    return this.#busySlots > 0;
  }

  get freeSlots(): number {
    return this.#deps.settings.concurrency - this.#busySlots;
  }

  /** How many jobs the worker keeps beyond its slots. */
  get stock(): number {
    return this.#pace.stock;
  }

  /** How many jobs to take beyond the free slots. */
  get wantedAhead(): number {
    return Math.max(0, this.#pace.stock - this.#waiting.length);
  }

  /** Whether the next round can wait. The jobs in stock begin or go back soon, and either calls `onChange`. */
  isStocked(roundMs: number): boolean {
    return this.#pace.isStocked(this.#waiting.length, roundMs);
  }

  run(jobs: readonly TakenJob[]): void {
    const { clock, timers } = this.#deps.runtime;
    const untilMs = clock.monotonicMs() + maxWaitMs;
    for (const job of jobs) this.#waiting.push({ job, untilMs });
    this.#fillSlots();
    if (jobs.length === 0 || this.#waiting.length === 0) return;
    this.#staleTimer?.cancel();
    this.#staleTimer = timers.after(maxWaitMs, () => this.giveBack());
  }

  /** Gives back the jobs that wait for a slot, and `others`, which have not been passed to `run`. */
  giveBack(others: readonly TakenJob[] = []): void {
    if (this.#waiting.length > 0) this.#pace.reset();
    for (const { held } of [...this.#waiting.map(({ job }) => job), ...others])
      this.outcomes.set(held.claim, givenBack);
    this.#waiting = [];
    this.#staleTimer?.cancel();
    this.#deps.onChange();
  }

  /** Aborts the signals of the running jobs. Their outcomes still count if the lease turns out to have held. */
  abort(reason: Error): void {
    this.giveBack();
    for (const controller of this.#running.values()) controller.abort(reason);
  }

  /** Gives all jobs back, without waiting for their handlers. */
  abandon(reason: Error): void {
    this.abort(reason);
    for (const claim of this.#running.keys()) this.outcomes.set(claim, givenBack);
    this.#running.clear();
  }

  /** Forgets claims that the stored lease no longer has. */
  lose(claims: ReadonlySet<number>, reason: Error): void {
    this.#waiting = this.#waiting.filter(({ job }) => !claims.has(job.held.claim));
    for (const claim of claims) {
      this.#running.get(claim)?.abort(reason);
      this.#running.delete(claim);
      this.outcomes.delete(claim);
    }
  }

  #fillSlots(): void {
    while (this.freeSlots > 0) {
      const next = this.#waiting.shift();
      if (next === undefined) return;
      // Handlers that never wait keep timers from firing.
      if (this.#deps.runtime.clock.monotonicMs() > next.untilMs) this.giveBack([next.job]);
      else void this.#attempt(next.job);
    }
  }

  async #attempt({ content, held: { claim, place, state } }: TakenJob): Promise<void> {
    const { decode, handler, onChange, runtime } = this.#deps;
    const startMs = runtime.clock.monotonicMs();
    const controller = new AbortController();
    const attempt = (state.attempts ?? 0) + 1;
    this.#running.set(claim, controller);
    this.#busySlots += 1;
    let outcome = done;
    let job: Job<Value> | undefined;
    const call = (): unknown => {
      const id = idAt(place);
      job = new RunningJob(id, decode(id, content), attempt, controller);
      return handler(job);
    };
    try {
      await this.calls.run(call);
    } catch (error) {
      outcome = this.#outcomeOf(error, attempt);
      this.#deps.onError(error, job);
    }
    this.#busySlots -= 1;
    if (this.#running.delete(claim)) this.outcomes.set(claim, outcome);
    this.#pace.noteJob(runtime.clock.monotonicMs() - startMs);
    this.#fillSlots();
    onChange();
  }

  #outcomeOf(thrown: unknown, attempt: number): Outcome {
    const { onError, settings } = this.#deps;
    const message = (thrown as Partial<Error> | null | undefined)?.message ?? thrown;
    const error = (typeof message === 'string' ? message : shown(thrown)).slice(0, maxErrorLength);
    if (attempt >= settings.attempts) return { type: 'threw', error, retryInMs: undefined };
    try {
      return { type: 'threw', error, retryInMs: settings.pauseMs(attempt, thrown) };
    } catch (mistake) {
      onError(mistake);
      return { type: 'threw', error, retryInMs: defaultBackoffMs };
    }
  }
}

/** Node makes a controller's signal when it is first asked for, and most handlers never ask. */
class RunningJob<Value> implements Job<Value> {
  readonly id: string;
  readonly value: Value;
  readonly attempt: number;
  readonly #controller: AbortController;

  constructor(id: string, value: Value, attempt: number, controller: AbortController) {
    this.id = id;
    this.value = value;
    this.attempt = attempt;
    this.#controller = controller;
  }

  get signal(): AbortSignal {
    return this.#controller.signal;
  }
}
