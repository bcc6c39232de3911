import { type CollectionCallOptions, callOptions, checkOptions, shown } from '@flotilla/collection';
import { keepProcessAlive, nextTurn, retryPauseMs, type TimerHandle, whenAborted } from '@flotilla/runtime';
import { TransactionError } from '@flotilla/txn-client';
import { JobLookout } from './job-lookout.ts';
import { JobRunner } from './job-runner.ts';
import type { Job, QueueWorker } from './queue-calls.ts';
import { hexOf, prefixOf } from './queue-records.ts';
import type { QueueStore } from './queue-store.ts';
import type { WorkSettings } from './work-settings.ts';
import { blocksFor, lanesForMs, soleLane } from './worker-lanes.ts';
import { playRound, type RoundResult } from './worker-round.ts';

/** Shares of the lease: after the first it is renewed, and after the second the worker no longer trusts it. */
const renewalShare = 0.2;
/** The rest allows for the database's time, which jumps ahead by up to three seconds when the scheduler gets a new leader. */
const trustedShare = 0.7;
const conflictsWithoutPause = 2;
/** A round that takes more than this share of the lease halves the jobs that the next one reads, so that a slow database costs no lease. */
const slowRoundShare = 0.1;
const [minReach, maxReach] = [8, 1_024];
const maxTimerMs = 2 ** 31 - 1;

/** A worker. It plays a round whenever it has outcomes to record, a lease to renew, or free slots while there may be jobs. */
export class LeasingWorker<Value> implements QueueWorker {
  /** Resolves when the worker has stopped. */
  readonly ended: Promise<void>;
  readonly #store: QueueStore<Value>;
  readonly #settings: WorkSettings<Value>;
  readonly #runner: JobRunner<Value>;
  readonly #lookout: JobLookout;
  readonly #closing = new AbortController();
  #waitsForHandlers = true;
  #leaseKey: string | undefined;
  #leaseTimers: TimerHandle[] = [];
  #trustedUntilMs = Number.NEGATIVE_INFINITY;
  #mustRenew = false;
  /** Whether a round may have committed without the worker's knowledge, or may yet. Writing the lease settles that. */
  #isUncertain = false;
  #mayFindJobs = true;
  #claims = 0;
  #lanes = soleLane;
  #lanesUntilMs = Number.NEGATIVE_INFINITY;
  #reach = maxReach;
  #jobsPerRecord = 1;
  #roundMs = 1;
  #hasWarned = false;
  #wake = (): void => {};

  constructor(store: QueueStore<Value>, handler: (job: Job<Value>) => unknown, settings: WorkSettings<Value>) {
    const { runtime } = store;
    const onError = (error: unknown, job?: Job<Value>): void => this.#report(error, job);
    const onJobs = (): void => {
      this.#mayFindJobs = true;
      this.#wake();
    };
    const decode = (id: string, content: Uint8Array | undefined): Value => store.decode(id, content);
    this.#store = store;
    this.#settings = settings;
    this.#runner = new JobRunner({ handler, decode, settings, runtime, onError, onChange: () => this.#wake() });
    this.#lookout = new JobLookout(store.records, runtime, { onJobs, onError });
    this.ended = this.#work();
  }

  async close(options?: CollectionCallOptions): Promise<void> {
    checkOptions('close', options, callOptions);
    this.#closing.abort();
    this.#lookout.close();
    this.#runner.giveBack();
    const abandon = (): void => {
      this.#waitsForHandlers = false;
      this.#runner.abandon(new TransactionError('closed', 'the worker is closed'));
    };
    const { signal, timeoutMs = Number.POSITIVE_INFINITY } = options ?? {};
    const { timers } = this.#store.runtime;
    const timer = timeoutMs > maxTimerMs ? undefined : timers.after(timeoutMs, abandon);
    const unlisten = whenAborted(signal, abandon);
    const closed = this.ended.then(() => {
      timer?.cancel();
      unlisten();
    });
    await nextTurn(timers);
    // A handler that waited here would wait for itself.
    if (!this.#runner.calls.isAwaitedByHandler()) await closed;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  get #isClosing(): boolean {
    return this.#closing.signal.aborted;
  }

  get #mustWrite(): boolean {
    const hasOutcomes = this.#runner.outcomes.size > 0 && !this.#runner.isStocked(this.#roundMs);
    return hasOutcomes || this.#isUncertain || (this.#mustRenew && this.#runner.holdsJobs);
  }

  async #work(): Promise<void> {
    const { clock, timers } = this.#store.runtime;
    const presence = keepProcessAlive(timers);
    for (let failures = 0; ; ) {
      // The jobs that end in this turn share the round.
      await nextTurn(timers);
      const isOver = this.#isClosing && !(this.#waitsForHandlers && this.#runner.hasHandlers);
      // If the database cannot be reached, the end of the lease returns the jobs.
      if (isOver && (!this.#mustWrite || (failures > 0 && clock.monotonicMs() > this.#trustedUntilMs))) break;
      if (!this.#mustWrite && (this.#isClosing || !this.#mayFindJobs || this.#runner.freeSlots === 0)) {
        await new Promise<void>((resolve) => {
          this.#wake = resolve;
        });
        continue;
      }
      try {
        // The lease must not wait for a worker that keeps losing the race for new jobs.
        const onlyWrites = this.#isClosing || (this.#mustWrite && failures % 3 === 2);
        // A round reads the head of the queue before it puts jobs back, and would take later jobs ahead of those.
        await this.#round(!onlyWrites && !this.#runner.givesBack);
        failures = 0;
        this.#hasWarned = false;
      } catch (error) {
        failures += 1;
        await this.#recover(error, failures);
      }
    }
    for (const timer of [presence, ...this.#leaseTimers]) timer.cancel();
  }

  async #round(mayTake: boolean): Promise<void> {
    const [runner, { clock, random }] = [this.#runner, this.#store.runtime];
    const { attempts, leaseMs } = this.#settings;
    const turn = mayTake ? await this.#store.acquire() : undefined;
    const startMs = clock.monotonicMs();
    const [kept, outcomes] = [runner.kept, new Map(runner.outcomes)];
    const wanted = mayTake ? { slots: runner.freeSlots, ahead: runner.wantedAhead } : { slots: 0, ahead: 0 };
    const { from, looksAtLeases } = this.#lookout.beginRound();
    const renews = this.#isUncertain || (this.#mustRenew && runner.holdsJobs);
    const plan = {
      leaseMs,
      attempts,
      kept,
      outcomes,
      renews,
      looksAtLeases,
      from,
      random,
      portion: Math.max(wanted.slots + wanted.ahead, runner.stock),
      blocks: mayTake && startMs < this.#lanesUntilMs ? blocksFor(this.#lanes) : 1,
      reach: this.#reach,
      jobsPerRecord: this.#jobsPerRecord,
      ...wanted,
    };
    if (wanted.slots + wanted.ahead > 0) this.#mayFindJobs = false;
    let result: RoundResult;
    try {
      result = await this.#store.edit((edit) => {
        this.#leaseKey ??= prefixOf.lease + hexOf(edit.start);
        const nextClaim = (): number => this.#claims++;
        return playRound(edit, { ...plan, leaseKey: this.#leaseKey, nextClaim });
      }, oneAttempt);
    } finally {
      turn?.release();
      const isSlow = clock.monotonicMs() - startMs > leaseMs * slowRoundShare;
      this.#reach = isSlow ? Math.max(minReach, this.#reach >> 1) : Math.min(maxReach, this.#reach + minReach);
    }
    this.#roundMs = clock.monotonicMs() - startMs;
    this.#jobsPerRecord = result.head?.jobsPerRecord ?? this.#jobsPerRecord;
    this.#lanes = result.lanes ?? this.#lanes;
    // After a round of unknown outcome, an outcome that is missing from the lease may have been recorded.
    const lost = [...kept, ...(this.#isUncertain ? [] : outcomes.keys())].filter((claim) => !result.found.has(claim));
    this.#isUncertain = false;
    for (const claim of outcomes.keys()) runner.outcomes.delete(claim);
    if (lost.length > 0) this.#lose(lost);
    if (result.isRenewed) this.#trustLease(startMs);
    this.#lookout.endRound(result, looksAtLeases);
    if (this.#isClosing || clock.monotonicMs() > this.#trustedUntilMs) runner.giveBack(result.taken);
    else runner.run(result.taken);
  }

  /** `startMs` is from before the timestamp by which the lease was written. */
  #trustLease(startMs: number): void {
    const { clock, timers } = this.#store.runtime;
    const { leaseMs } = this.#settings;
    const at = (share: number, callback: () => void): TimerHandle =>
      timers.after(Math.max(0, startMs + leaseMs * share - clock.monotonicMs()), callback);
    this.#trustedUntilMs = startMs + leaseMs * trustedShare;
    this.#mustRenew = false;
    for (const timer of this.#leaseTimers) timer.cancel();
    this.#leaseTimers = [
      at(renewalShare, () => {
        this.#mustRenew = true;
        this.#wake();
      }),
      at(trustedShare, () =>
        this.#runner.abort(new TransactionError('unavailable', 'the lease was not renewed in time')),
      ),
    ];
  }

  #lose(claims: readonly number[]): void {
    const jobs = claims.length === 1 ? 'a job' : `${claims.length} jobs`;
    const text = `the worker has lost ${jobs}, because it was silent for over ${this.#settings.leaseMs} ms (leaseMs)`;
    const error = new TransactionError('conflict', text);
    this.#runner.lose(new Set(claims), error);
    this.#report(error);
  }

  async #recover(error: unknown, failures: number): Promise<void> {
    const { clock, random, timers } = this.#store.runtime;
    const isConflict = error instanceof TransactionError && error.isRetryable;
    this.#mayFindJobs = true;
    if (error instanceof TransactionError && error.code === 'outcomeUnknown') this.#isUncertain = true;
    if (isConflict) this.#lanesUntilMs = clock.monotonicMs() + lanesForMs;
    else this.#report(error);
    // Lanes help more than a pause.
    if (isConflict && failures <= conflictsWithoutPause) return;
    const retryMaxMs = Math.min(isConflict ? 100 : 2_000, this.#settings.leaseMs / 10);
    const retryInitialMs = isConflict ? Math.max(1, this.#roundMs) : 50;
    const pauseMs = retryPauseMs(
      failures - (isConflict ? conflictsWithoutPause : 0),
      { retryInitialMs, retryMaxMs },
      random,
    );
    await timers.sleep(pauseMs, this.#isClosing ? undefined : this.#closing.signal).catch(() => {});
  }

  #report(error: unknown, job?: Job<Value>): void {
    const { onError } = this.#settings;
    if (onError !== undefined) (async () => onError(error, job))().catch((mistake: unknown) => this.#warn(mistake));
    else if (job === undefined) this.#warn(error);
  }

  /** Warns once, until a round has succeeded. */
  #warn(error: unknown): void {
    if (this.#hasWarned) return;
    this.#hasWarned = true;
    const reason = error instanceof Error ? error.message : shown(error);
    const text = `A worker of the queue ${shown(this.#store.name)} goes on after an error: ${reason}`;
    process.emitWarning(text, { type: 'FlotillaWarning', code: 'FLOTILLA_WORKER_ERROR' });
  }
}

const oneAttempt = { attempts: 1 } as const;
