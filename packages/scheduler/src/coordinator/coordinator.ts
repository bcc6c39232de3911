import type { Runtime, TimerHandle } from '@flotilla/runtime';
import { SchedulerError } from '@flotilla/scheduler-client';
import type { Scheduler } from '../balance/scheduler.ts';
import { createScheduler, type SchedulerDefinition, schedulerName } from '../balance/scheduler-definition.ts';
import { keptNotes, unread } from '../checker/notes.ts';
import { checkRegion } from '../checker/region-checkers.ts';
import type { OperatorController, PushedRequest } from '../operator/operator-controller.ts';
import type { OperatorPlan } from '../operator/operator-plan.ts';
import type { ClusterView } from '../view/cluster-view.ts';
import type { RegionView } from '../view/region-view.ts';
import { Patrol } from './patrol.ts';
import { type Outlook, planAhead } from './plan-ahead.ts';
import { knowsEnough, longestWaitMs } from './readiness.ts';
import { ScheduleLoop } from './schedule-loop.ts';

/** The dependencies of the coordinator. */
export interface CoordinatorOptions {
  readonly runtime: Runtime;
  /** The cluster as it is now. */
  readonly view: () => ClusterView;
  readonly operators: OperatorController;
  /** Sends a request to a region's leader beside its reports. */
  readonly push: (request: PushedRequest) => void;
}

/** A run of a scheduler that produced an operator. */
export interface SchedulerRun {
  /** Monotonic milliseconds. */
  readonly atMs: number;
  readonly plan: OperatorPlan;
  /** Why the plan was not taken, if it was not. */
  readonly refusal: string | undefined;
}

/** A scheduler that exists. */
interface Entry {
  readonly definition: SchedulerDefinition;
  readonly scheduler: Scheduler;
  readonly loop: ScheduleLoop;
  readonly runs: SchedulerRun[];
  runCount: number;
  lastRunAtMs: number | undefined;
}

/** A scheduler and how it fares. */
export interface SchedulerState {
  readonly name: string;
  readonly definition: SchedulerDefinition;
  readonly isPaused: boolean;
  readonly runCount: number;
  readonly lastRunAtMs: number | undefined;
  /** The runs that brought something, the latest last. */
  readonly runs: readonly SchedulerRun[];
}

/** Runs with a result that are remembered of each scheduler. */
const mostRuns = 10;

const patrolEveryMs = 100;
/** A pass over all regions should not take longer; larger clusters have more batches in one go. */
const passWithinMs = 30_000;
/** The time between two passes that found nothing to do, in runs of the timer. */
const restingRuns = 9;
const pushEveryMs = 500;

/**
 * Runs the checkers on every region and the schedulers on the whole cluster, and sends their operators to the leaders. It begins
 * once enough of the cluster has reported.
 */
export class Coordinator {
  /** When this scheduler began to lead, in monotonic milliseconds. It remembers no decision from before. */
  readonly startedAtMs: number;
  readonly #options: CoordinatorOptions;
  readonly #schedulers = new Map<string, Entry>();
  readonly #paused = new Set<string>();
  readonly #patrol = new Patrol();
  readonly #timers: TimerHandle[] = [];
  #isRunning = false;
  #isReady = false;
  #rest = 0;

  constructor(options: CoordinatorOptions) {
    this.#options = options;
    this.startedAtMs = options.runtime.clock.monotonicMs();
    this.#timers.push(options.runtime.timers.every(pushEveryMs, () => this.#pushDue()));
  }

  /** Begins to look after the cluster by itself. */
  start(): void {
    if (this.#isRunning) return;
    this.#isRunning = true;
    this.#timers.push(this.#options.runtime.timers.every(patrolEveryMs, () => this.#patrolOnTime()));
    for (const { loop } of this.#schedulers.values()) loop.start();
  }

  stop(): void {
    this.#isRunning = false;
    for (const timer of this.#timers.splice(0)) timer.cancel();
    for (const { loop } of this.#schedulers.values()) loop.stop();
  }

  /** Whether enough is known of the cluster to change it. */
  isReady(): boolean {
    const waitedMs = this.#options.runtime.clock.monotonicMs() - this.startedAtMs;
    this.#isReady ||= waitedMs >= longestWaitMs || knowsEnough(this.#options.view());
    return this.#isReady;
  }

  /** Runs the checkers on the next batches of regions and returns their plans. */
  patrol(batches: number): OperatorPlan[] {
    const plans: OperatorPlan[] = [];
    for (let batch = 0; batch < batches; batch += 1) {
      const { isPassDone, foundAny } = this.#patrol.next(this.#options.view(), (plan) => {
        if (this.submit(plan) === undefined) plans.push(plan);
      });
      if (isPassDone && !foundAny) this.#rest = restingRuns;
    }
    return plans;
  }

  /**
   * Runs the checkers on a region that has just reported, so that the heartbeat response can carry their request without waiting for
   * the patrol.
   */
  consider(region: RegionView): void {
    if (!this.#isRunning || !this.isReady()) return;
    const { operators, view } = this.#options;
    const storeId = operators.nextAddition(region);
    if (storeId !== undefined && view().stores.get(storeId)?.isDisconnected === true) {
      // Another store may have the replica sooner than this one comes back.
      operators.cancel(operators.runningOn(region.region.id)?.id ?? 0, `store ${storeId} fell silent`);
    }
    if (operators.has(region.region.id)) return;
    const plan = checkRegion(region, view());
    if (plan !== undefined) operators.submit(plan);
  }

  /** Begins a plan and asks the region's leader at once; returns why not, if it was refused. */
  submit(plan: OperatorPlan, takeId?: () => number | undefined): string | undefined {
    const { operators, push } = this.#options;
    const outcome = operators.submit(plan, takeId);
    if (outcome.type === 'refused') return outcome.reason;
    const request = operators.currentRequest(plan.regionId);
    if (request !== undefined) push(request);
    return undefined;
  }

  add(definition: SchedulerDefinition, isPaused = false): void {
    const name = schedulerName(definition);
    const scheduler = createScheduler(definition);
    const loop = new ScheduleLoop(this.#options.runtime.timers, () => this.#runOnTime(name));
    this.#schedulers.set(name, { definition, scheduler, loop, runs: [], runCount: 0, lastRunAtMs: undefined });
    this.setPaused(name, isPaused);
    if (this.#isRunning) loop.start();
  }

  remove(name: string): void {
    this.#schedulers.get(name)?.loop.stop();
    this.#schedulers.delete(name);
    this.#paused.delete(name);
  }

  setPaused(name: string, isPaused: boolean): void {
    if (isPaused) this.#paused.add(name);
    else this.#paused.delete(name);
    this.#schedulers.get(name)?.loop.hurry();
  }

  /** The schedulers by name. */
  schedulers(): SchedulerState[] {
    const states = [...this.#schedulers].map(([name, { definition, runs, runCount, lastRunAtMs }]) => {
      return { name, definition, isPaused: this.#paused.has(name), runCount, lastRunAtMs, runs: [...runs] };
    });
    return states.sort((left, right) => (left.name < right.name ? -1 : 1));
  }

  /**
   * The plan that a scheduler would make now, and the alternatives that it considered.
   *
   * @throws {SchedulerError} with code `invalidArgument` when there is none of the name.
   */
  explain(name: string): { readonly plan: OperatorPlan | undefined; readonly notes: readonly string[] } {
    const entry = this.#schedulers.get(name);
    if (entry === undefined) throw new SchedulerError('invalidArgument', `${name}: there is no such scheduler`);
    const notes = keptNotes();
    if (this.#paused.has(name)) notes.add(() => 'it is paused');
    if (!this.isReady()) notes.add(() => 'nothing is changed yet: too few regions have reported since the start');
    return { plan: entry.scheduler.run(this.#options.view(), notes.add), notes: notes.lines };
  }

  /** The plans that other settings would lead to, at most `mostPlans` of them. */
  planAhead(changed: ClusterView, mostPlans: number): Outlook {
    const running = [...this.#schedulers].filter(([name]) => !this.#paused.has(name));
    return planAhead(
      { changed, present: this.#options.view() },
      running.map(([, { scheduler }]) => scheduler),
      mostPlans,
    );
  }

  #runOnTime(name: string): boolean {
    const entry = this.#schedulers.get(name);
    if (entry === undefined || this.#paused.has(name) || !this.isReady()) return false;
    entry.runCount += 1;
    const atMs = this.#options.runtime.clock.monotonicMs();
    entry.lastRunAtMs = atMs;
    const plan = entry.scheduler.run(this.#options.view(), unread);
    if (plan === undefined) return false;
    const refusal = this.submit(plan);
    entry.runs.push({ atMs, plan, refusal });
    if (entry.runs.length > mostRuns) entry.runs.shift();
    return refusal === undefined;
  }

  #patrolOnTime(): void {
    this.#rest -= 1;
    if (this.#rest > 0 || !this.isReady()) return;
    const { regions, settings } = this.#options.view();
    this.patrol(Math.ceil((regions.size / settings.patrolBatch) * (patrolEveryMs / passWithinMs)));
  }

  #pushDue(): void {
    for (const request of this.#options.operators.dueRequests()) this.#options.push(request);
  }
}
