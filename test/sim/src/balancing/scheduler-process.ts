import { MemoryDisk, SimulatedEngine } from '@flotilla/engine';
import type { Random, Runtime, SimulatedRuntime, SimulatedWorld } from '@flotilla/runtime';
import { SchedulerCore } from '@flotilla/scheduler';
import { type OperatorRecord, SchedulerError } from '@flotilla/scheduler-client';
import type { BalancingPlan } from './balancing-plan.ts';
import { SimulatedScheduler } from './simulated-scheduler.ts';

type SchedulerPlan = Pick<BalancingPlan, 'schedulerConfig' | 'syncMs' | 'timeScale'>;

/** The real scheduler as a process that crashes and starts again from its simulated disk. A crash fails the calls under way. */
export class SchedulerProcess extends SimulatedScheduler {
  /** The processes that cannot reach the scheduler. */
  readonly cutOff = new Set<SimulatedRuntime>();
  /** The share of calls, heartbeats and orders that is lost. */
  lossRate = 0;
  readonly #world: SimulatedWorld;
  readonly #plan: SchedulerPlan;
  readonly #random: Random;
  readonly #disk = new MemoryDisk();
  readonly #earlierOperators: OperatorRecord[] = [];
  #run: { readonly core: SchedulerCore; readonly runtime: SimulatedRuntime } | undefined;
  #starts = 0;

  constructor(world: SimulatedWorld, plan: SchedulerPlan) {
    super();
    this.#world = world;
    this.#plan = plan;
    this.#random = world.random.fork('scheduler process');
  }

  get core(): SchedulerCore {
    if (this.#run === undefined) throw new SchedulerError('unavailable', 'the scheduler is down');
    return this.#run.core;
  }

  /** The clock of the present run, which a fault may set. */
  get clock(): SimulatedRuntime['clock'] | undefined {
    return this.#run?.runtime.clock;
  }

  get isRunning(): boolean {
    return this.#run !== undefined;
  }

  async start(): Promise<void> {
    this.#starts += 1;
    const runtime = this.#world.createRuntime(`scheduler run ${this.#starts}`);
    const sync = async (): Promise<undefined> => {
      await runtime.timers.sleep(this.#random.fraction() * this.#plan.syncMs.max);
      return undefined;
    };
    this.#disk.faults = { sync };
    const engine = new SimulatedEngine(this.#disk);
    const core = await SchedulerCore.open({
      engine,
      runtime: withSlowRounds(runtime, Math.ceil(this.#plan.timeScale / 2)),
      config: this.#plan.schedulerConfig,
    });
    core.orders.subscribe((order) => this.orders.next(order));
    this.clusterId = core.clusterId;
    this.#run = { core, runtime };
  }

  /** Ends the process hard. Its disk keeps only the writes that were synced. */
  crash(): void {
    if (this.core.isBootstrapped) this.#earlierOperators.push(...this.core.listOperators());
    this.#run?.runtime.halt();
    this.#run = undefined;
    this.#disk.crash(0);
    this.failCalls();
  }

  carries(other: SimulatedRuntime): boolean {
    return this.#run !== undefined && !this.cutOff.has(other) && this.#random.fraction() >= this.lossRate;
  }

  /** The operators of all runs of the process. */
  operators(): OperatorRecord[] {
    return [...this.#earlierOperators, ...(this.#run?.core.isBootstrapped === true ? this.core.listOperators() : [])];
  }
}

/** Slows the scheduler's periodic work by a factor, for stores whose ticks are slow too. */
function withSlowRounds(runtime: Runtime, roundScale: number): Runtime {
  const { timers } = runtime;
  return {
    ...runtime,
    timers: {
      after: (delayMs, callback) => timers.after(delayMs, callback),
      every: (periodMs, callback) => timers.every(periodMs * roundScale, callback),
      defer: (callback) => timers.defer(callback),
      sleep: (delayMs, signal) => timers.sleep(delayMs, signal),
    },
  };
}
