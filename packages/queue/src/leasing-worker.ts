import { type CollectionCallOptions, callOptions, checkOptions, invalid, shown } from '@flotilla/collection';
import {
  assert,
  Closing,
  type GiveUpReason,
  InvariantError,
  inMilliseconds,
  keepProcessAlive,
  nextTurn,
  pauseAfter,
  type TimerHandle,
} from '@flotilla/runtime';
import { type CallSubject, TransactionError } from '@flotilla/txn-client';
import { HandlerContext } from './handler-context.ts';
import { type ClockReading, type JobOffer, localMsBefore } from './job-offer.ts';
import { JobPoller } from './job-poller.ts';
import { JobRunner } from './job-runner.ts';
import { LeaseLength } from './lease-length.ts';
import { OwnLease } from './own-lease.ts';
import type { ClientWorker } from './queue-activity.ts';
import type { RunningJob } from './queue-calls.ts';
import type { QueueClock } from './queue-clock.ts';
import type { QueueEdit } from './queue-edit.ts';
import { limits } from './queue-limits.ts';
import { idAt } from './queue-records.ts';
import type { QueueStore } from './queue-store.ts';
import { ScheduleTimer } from './schedule-timer.ts';
import { StallWatch } from './stall-watch.ts';
import type { WorkSettings } from './work-settings.ts';
import { WorkerReports } from './worker-reports.ts';
import { playRound, type RoundPlan, type RoundResult } from './worker-round.ts';
import { blocksFor, soleShard } from './worker-shards.ts';

/**
 * A worker. It plays a round whenever it has outcomes to record, a lease to renew, or free slots while there may be jobs.
 *
 * Invariants: one round is under way at a time. After a round that is known to have committed, the runner holds exactly the pickups of the
 * stored lease. The worker stops trusting its lease before any other worker may end it. Every outcome is recorded, or its loss is reported.
 */
export class LeasingWorker<Value> implements ClientWorker {
  /** Resolves when the worker has stopped. */
  readonly ended: Promise<void>;
  readonly #store: QueueStore<Value>;
  readonly #clock: QueueClock;
  readonly #settings: WorkSettings<Value>;
  readonly #reports: WorkerReports<Value>;
  readonly #runner: JobRunner<Value>;
  readonly #poller: JobPoller;
  readonly #schedules: ScheduleTimer;
  readonly #lease = new OwnLease();
  readonly #leaseLength: LeaseLength;
  readonly #stalls: StallWatch;
  readonly #closing = new AbortController();
  readonly #cutOff = new AbortController();
  #hasWarnedOfUnrecorded = false;
  #leaseTimers: TimerHandle[] = [];
  #trustedUntilMs = Number.NEGATIVE_INFINITY;
  #mustRenew = false;
  /**
   * Set while a round may have committed without the worker's knowledge, or may yet, and has the pickups whose outcomes it would have
   * recorded. Writing the lease settles that.
   */
  #unknownOutcomes: Set<number> | undefined;
  #mayFindJobs = true;
  #pickups = 0;
  #shards = soleShard;
  #shardsUntilMs = Number.NEGATIVE_INFINITY;
  #scanLimit = limits.maxScanLimit;
  #jobsPerRecord = 1;
  #roundMs = 1;
  /** When the first round began that has not been followed by a commit. */
  #triesSinceMs: number | undefined;
  /** From the last round that had a timestamp of its own. */
  #clockReading: ClockReading | undefined;
  #wake = (): void => {};

  constructor(
    store: QueueStore<Value>,
    handler: (job: RunningJob<Value>) => unknown,
    settings: WorkSettings<Value>,
    subject?: CallSubject,
  ) {
    const { clock } = store;
    const reports = new WorkerReports(store.name, settings.onError);
    const onError = (error: unknown): void => reports.trouble(error);
    const onJobs = (): void => {
      this.#mayFindJobs = true;
      this.#wake();
    };
    this.#store = store;
    this.#clock = clock;
    this.#settings = settings;
    this.#reports = reports;
    this.#leaseLength = new LeaseLength(settings.leaseMs);
    this.#stalls = new StallWatch(store.runtime.timers, 'take jobs or to record their ends', onError);
    this.#runner = new JobRunner({
      handler,
      subject,
      decode: (id, content) => store.decode(id, content),
      settings,
      clock,
      reports,
      trustsLease: () => clock.localMs() <= this.#trustedUntilMs,
      onChange: () => this.#wake(),
    });
    this.#schedules = new ScheduleTimer(store, reports);
    this.#poller = new JobPoller(store.records, clock, {
      onJobs,
      onSchedule: () => this.#schedules.look(),
      onLeap: () => {
        this.#mustRenew = true;
        this.#schedules.look();
        onJobs();
      },
      onError,
    });
    this.ended = this.#work();
  }

  async close(given?: CollectionCallOptions): Promise<void> {
    const options = inMilliseconds(given, invalid);
    // Unlike other calls, this one can do with no time at all.
    if (!(options instanceof Closing))
      checkOptions('close', options?.timeoutMs === 0 ? { ...options, timeoutMs: undefined } : options, callOptions);
    const caller = HandlerContext.current;
    if (!this.#isClosing) this.#store.closeWaits.follow(this.ended, (signal) => this.#store.answers(signal));
    this.#closing.abort();
    this.#poller.close();
    void this.#schedules.close();
    this.#runner.giveBack();
    const closed = this.#awaitEnd(this.#store.closingOf(options), options instanceof Closing);
    await nextTurn(this.#store.runtime.timers);
    // A handler that has made this call and has not ended by now may be waiting for it, and so for itself.
    if (!this.#runner.isRunning(caller)) await closed;
  }

  async cutOff(reason: GiveUpReason): Promise<void> {
    this.#cutOff.abort();
    await this.#warnOfUnrecorded(reason);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  get #isClosing(): boolean {
    return this.#closing.signal.aborted;
  }

  get #mustWrite(): boolean {
    return this.#renews || (this.#runner.outcomes.size > 0 && !this.#runner.outlastsRound(this.#roundMs));
  }

  get #renews(): boolean {
    return this.#unknownOutcomes !== undefined || (this.#mustRenew && this.#runner.holdsJobs);
  }

  /** The close of a client waits for the last records by itself. */
  async #awaitEnd(closing: Closing, isOfClient: boolean): Promise<void> {
    const { closeWaits, name } = this.#store;
    let abandoned = 0;
    const abandon = (): void => {
      abandoned += this.#settings.concurrency - this.#runner.freeSlots;
      this.#runner.abandon(new TransactionError('closed', 'the worker is closed'));
    };
    const unlisten = closing.deadline().onEnd(abandon);
    const reason = await closeWaits.wait(this.ended, closing).finally(unlisten);
    if (reason !== undefined) abandon();
    const what = `the end of ${jobsText(abandoned)} of the queue ${shown(name)}`;
    const cause = reason ?? (closing.signal?.aborted === true ? 'signal' : 'timeout');
    const warning = abandoned > 0 ? closeWaits.warn(what, cause) : undefined;
    if (reason !== undefined && !isOfClient) {
      const lastReason = await closeWaits.wait(this.ended, this.#store.closingOf({}), limits.returningSilenceMs);
      if (lastReason !== undefined) await this.#warnOfUnrecorded(lastReason);
    }
    await warning;
  }

  async #warnOfUnrecorded(reason: GiveUpReason): Promise<void> {
    const { size } = this.#runner.held;
    if (size === 0 || this.#hasWarnedOfUnrecorded) return;
    this.#hasWarnedOfUnrecorded = true;
    this.#reportUnrecorded(undefined);
    await this.#store.closeWaits.warn(
      `the records of ${jobsText(size)} of the queue ${shown(this.#store.name)}`,
      reason,
    );
  }

  async #work(): Promise<void> {
    const { timers } = this.#store.runtime;
    const presence = keepProcessAlive(timers);
    let giveUpAtMs = Number.POSITIVE_INFINITY;
    for (let failures = 0; ;) {
      // The jobs that end in this turn share the round.
      await nextTurn(timers);
      const isOver = this.#isClosing && !this.#runner.hasHandlers;
      if (isOver && !this.#mustWrite) break;
      if (!this.#mustWrite && (this.#isClosing || !this.#mayFindJobs || this.#runner.freeSlots === 0)) {
        this.#stalls.end();
        this.#triesSinceMs = undefined;
        await new Promise<void>((resolve) => {
          this.#wake = resolve;
        });
        continue;
      }
      try {
        // The lease must not wait for a worker that keeps losing the race for new jobs.
        const onlyWrites = this.#isClosing || (this.#mustWrite && failures % 3 === 2);
        // A round reads the first jobs of the queue before it puts jobs back, and would take later jobs ahead of those.
        await this.#round(!onlyWrites && !this.#runner.givesBack, failures >= limits.failuresBeforeLine);
        failures = 0;
        this.#reports.recovered();
      } catch (error) {
        if (error instanceof InvariantError) throw error;
        failures += 1;
        // Also a lease that is no longer trusted may have held, so the last outcomes get some time.
        if (isOver) giveUpAtMs = Math.min(giveUpAtMs, this.#clock.localMs() + limits.closingGraceMs);
        if (!this.#cutOff.signal.aborted) await this.#recover(error, failures);
        if (!this.#cutOff.signal.aborted && this.#clock.localMs() <= Math.max(giveUpAtMs, this.#trustedUntilMs))
          continue;
        if (!this.#hasWarnedOfUnrecorded) this.#reportUnrecorded(error);
        break;
      }
    }
    for (const timer of [presence, ...this.#leaseTimers]) timer.cancel();
    this.#stalls.close();
    await this.#schedules.close();
  }

  async #round(mayTake: boolean, waitsInLine: boolean): Promise<void> {
    this.#stalls.begin();
    this.#triesSinceMs ??= this.#clock.localMs();
    const permit = mayTake ? await this.#store.acquire() : undefined;
    const startMs = this.#clock.localMs();
    const offered = mayTake ? this.#offered(startMs) : undefined;
    const plan = this.#plan(mayTake, waitsInLine, offered?.offer);
    const play = (edit: QueueEdit) => playRound(edit, plan);
    if (plan.slots + plan.prefetch > 0) this.#mayFindJobs = false;
    let result: RoundResult;
    try {
      result = await (offered === undefined
        ? this.#store.edit(play, { attempts: waitsInLine ? 2 : 1 })
        : this.#store.editForOffer(offered.offer, (edit) => this.#lease.mainKey(edit), play));
    } catch (error) {
      const isUnknown = error instanceof TransactionError && error.code === 'outcomeUnknown';
      if (isUnknown) this.#unknownOutcomes = new Set([...(this.#unknownOutcomes ?? []), ...plan.outcomes.keys()]);
      throw error;
    } finally {
      permit?.release();
      const isSlow = this.#clock.localMs() - startMs > this.#settings.leaseMs * limits.slowRoundShare;
      this.#scanLimit = isSlow
        ? Math.max(limits.minScanLimit, this.#scanLimit >> 1)
        : Math.min(limits.maxScanLimit, this.#scanLimit + limits.minScanLimit);
    }
    this.#roundMs = this.#clock.localMs() - startMs;
    this.#leaseLength.noteCommit(this.#clock.localMs() - this.#triesSinceMs, plan.leaseMs);
    this.#triesSinceMs = undefined;
    this.#stalls.end();
    if (offered === undefined) this.#clockReading = { timestamp: result.start, localMs: startMs };
    this.#takeIn(plan, result, offered?.sinceMs ?? startMs);
  }

  /** The job that an idle worker can take without a read, and the local time from which its lease would count. */
  #offered(nowMs: number): { readonly offer: JobOffer; readonly sinceMs: number } | undefined {
    const { leaseMs, rate } = this.#settings;
    const isIdle = this.#lease.size === 0 && this.#unknownOutcomes === undefined && this.#runner.freeSlots > 0;
    const offer = isIdle && rate === undefined ? this.#poller.offer : undefined;
    if (offer === undefined || this.#clockReading === undefined || !this.#store.takesOffers) return undefined;
    const sinceMs = localMsBefore(offer, this.#clockReading, nowMs, leaseMs);
    return sinceMs === undefined ? undefined : { offer, sinceMs };
  }

  #plan(mayTake: boolean, waitsInLine: boolean, offer: JobOffer | undefined): RoundPlan {
    const runner = this.#runner;
    const { attempts, concurrency, rate } = this.#settings;
    const { from, looksAtLeases, mayFindPoisonJob } = this.#poller.beginRound(offer !== undefined);
    const slots = mayTake ? runner.freeSlots : 0;
    const prefetch = mayTake ? runner.wantedPrefetch : 0;
    assert(slots === 0 || runner.firstWaitingPickup === undefined, 'no job waits while a slot is free', { slots });
    return {
      attempts,
      concurrency,
      leaseMs: this.#leaseLength.next(this.#trustedUntilMs - this.#clock.localMs()),
      rate,
      lease: this.#lease,
      held: runner.held,
      outcomes: new Map(runner.outcomes),
      begun: runner.firstWaitingPickup ?? this.#pickups,
      renews: this.#renews,
      isUncertain: this.#unknownOutcomes !== undefined,
      looksAtLeases,
      waitsInLine,
      offer,
      onUnreadable: (error) => this.#reports.passedOver(error),
      from,
      slots,
      prefetch,
      wantsPoisonJob: mayFindPoisonJob && slots > 0 && !runner.runsPoisonJob,
      portion: Math.max(slots + prefetch, runner.prefetch),
      blocks:
        mayTake && offer === undefined && this.#clock.localMs() < this.#shardsUntilMs ? blocksFor(this.#shards) : 1,
      scanLimit: this.#scanLimit,
      jobsPerRecord: this.#jobsPerRecord,
      random: this.#store.runtime.random,
      nextPickup: () => this.#pickups++,
    };
  }

  /** Takes in a round that has committed. */
  #takeIn(plan: RoundPlan, result: RoundResult, startMs: number): void {
    const runner = this.#runner;
    const { found, isRenewed, records, taken } = result;
    this.#jobsPerRecord = result.backlog?.jobsPerRecord ?? this.#jobsPerRecord;
    this.#shards = result.shards ?? this.#shards;
    const expected = this.#lease.remember(records, isRenewed ? this.#pickups : undefined);
    // After a round of unknown outcome, an outcome that is missing from the lease may have been recorded.
    const lost = expected.filter((pickup) => !found.has(pickup) && this.#unknownOutcomes?.has(pickup) !== true);
    this.#unknownOutcomes = undefined;
    this.#reportFailures(plan, new Set([...result.replaced, ...lost]));
    runner.forget(plan.outcomes.keys());
    if (lost.length > 0) this.#lose(lost);
    const held = runner.held.size + taken.length;
    assert(held === this.#lease.size, 'a worker holds the claims of its lease', { held, stored: this.#lease.size });
    if (isRenewed) this.#trustLease(startMs, plan.leaseMs);
    this.#poller.endRound(result, plan.looksAtLeases);
    // The next round records that these jobs have begun.
    if (taken.some(({ held }) => held.state.isLost || plan.rate !== undefined)) this.#mustRenew = true;
    if (this.#isClosing) runner.giveBack(taken);
    else runner.run(taken);
    for (const job of result.poisoned) this.#reports.poisoned(job);
  }

  /** Reports the jobs that a round has failed for good. The jobs of the pickups `runAgain` were replaced or lost. */
  #reportFailures({ outcomes }: RoundPlan, runAgain: ReadonlySet<number>): void {
    for (const [pickup, outcome] of outcomes) {
      if (outcome.type !== 'threw' || outcome.retryInMs !== undefined || runAgain.has(pickup)) continue;
      const job = this.#runner.held.get(pickup);
      if (job !== undefined) this.#reports.jobFailed(idAt(job.place), outcome.error);
    }
  }

  /** `startMs` is from before the timestamp by which the lease was written. */
  #trustLease(startMs: number, leaseMs: number): void {
    this.#trustedUntilMs = startMs + leaseMs * limits.trustedShare;
    this.#mustRenew = false;
    for (const timer of this.#leaseTimers) timer.cancel();
    this.#leaseTimers = [
      this.#clock.at(startMs + leaseMs * limits.renewalShare, () => {
        this.#mustRenew = true;
        this.#wake();
      }),
      this.#clock.at(this.#trustedUntilMs, () => this.#runner.distrustLease()),
    ];
  }

  #lose(pickups: readonly number[]): void {
    const text = `the worker has lost ${jobsText(pickups.length)}, because it was silent for over ${this.#settings.leaseMs} ms (leaseMs)`;
    const error = new TransactionError('conflict', text);
    this.#runner.lose(new Set(pickups), error);
    this.#reports.loss(error);
  }

  /** The end of the lease returns the jobs. */
  #reportUnrecorded(cause: unknown): void {
    const jobs = [...this.#runner.outcomes.values()].filter(({ type }) => type !== 'givenBack').length;
    const text = `the worker has closed without recording the end of ${jobsText(jobs)}, which may run again`;
    if (jobs > 0) this.#reports.loss(new TransactionError('unavailable', text, { cause }));
  }

  async #recover(error: unknown, failures: number): Promise<void> {
    const isConflict = error instanceof TransactionError && error.isLostRace;
    this.#mayFindJobs = true;
    if (isConflict) {
      this.#shardsUntilMs = this.#clock.localMs() + limits.shardsForMs;
      this.#stalls.noteLoss(error);
    } else {
      this.#stalls.end();
      this.#reports.trouble(error);
    }
    // Shards help more than a pause.
    if (isConflict && failures <= limits.conflictsWithoutPause) return;
    const policy = {
      backoffInitialMs: isConflict ? Math.max(1, this.#roundMs) : 50,
      backoffMaxMs: Math.min(isConflict ? 100 : 2_000, this.#settings.leaseMs / 10),
    };
    const counted = failures - (isConflict ? limits.conflictsWithoutPause : 0);
    const signal = this.#isClosing ? this.#cutOff.signal : this.#closing.signal;
    await pauseAfter(this.#store.runtime, policy, counted, signal).catch(() => {});
  }
}

function jobsText(jobs: number): string {
  return jobs === 1 ? 'a job' : `${jobs} jobs`;
}
