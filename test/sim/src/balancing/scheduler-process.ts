import { MemoryDisk, SimulatedEngine } from '@flotilla/engine';
import type { metapb, schedulerpb } from '@flotilla/protocol';
import type { Random, Runtime, SimulatedRuntime, SimulatedWorld } from '@flotilla/runtime';
import { type HeartbeatResult, type RegionView, SchedulerCore } from '@flotilla/scheduler';
import { type BootstrapOutcome, type OperatorRecord, SchedulerError } from '@flotilla/scheduler-client';
import { Subject } from 'rxjs';
import type { BalancingPlan } from './balancing-plan.ts';

const noKey = new Uint8Array(0);

type SchedulerPlan = Pick<BalancingPlan, 'schedulerConfig' | 'syncMs' | 'timeScale'>;

/** The real scheduler as a process that crashes and starts again from its simulated disk. A crash fails the calls under way. */
export class SchedulerProcess {
  readonly orders = new Subject<schedulerpb.RegionHeartbeatResponse>();
  /** The processes that cannot reach the scheduler. */
  readonly cutOff = new Set<SimulatedRuntime>();
  /** The share of calls, heartbeats and orders that is lost. */
  lossRate = 0;
  clusterId = 0;
  readonly #world: SimulatedWorld;
  readonly #plan: SchedulerPlan;
  readonly #random: Random;
  readonly #disk = new MemoryDisk();
  readonly #underWay = new Set<(error: SchedulerError) => void>();
  readonly #earlierOperators: OperatorRecord[] = [];
  #run: { readonly core: SchedulerCore; readonly runtime: SimulatedRuntime } | undefined;
  #starts = 0;

  constructor(world: SimulatedWorld, plan: SchedulerPlan) {
    this.#world = world;
    this.#plan = plan;
    this.#random = world.random.fork('scheduler process');
  }

  /** @throws {SchedulerError} with code `unavailable` while the process is down. */
  get core(): SchedulerCore {
    if (this.#run === undefined) throw new SchedulerError('unavailable', 'the scheduler is down');
    return this.#run.core;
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
    this.#earlierOperators.push(...this.core.listOperators());
    this.#run?.runtime.halt();
    this.#run = undefined;
    this.#disk.crash(0);
    for (const fail of this.#underWay) fail(new SchedulerError('unavailable', 'the scheduler has crashed'));
    this.#underWay.clear();
  }

  /** Draws whether one message gets through between the scheduler and another process. */
  carries(other: SimulatedRuntime): boolean {
    return this.#run !== undefined && !this.cutOff.has(other) && this.#random.fraction() >= this.lossRate;
  }

  /** Makes a call that may wait for the disk. */
  call<T>(ask: (core: SchedulerCore) => Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const answer = ask(this.core);
      this.#underWay.add(reject);
      void answer.then(resolve, reject).finally(() => this.#underWay.delete(reject));
    });
  }

  /** The regions that the scheduler knows; none while it is down. */
  regions(): RegionView[] {
    return this.#run?.core.isBootstrapped === true ? this.scanRegions(noKey, noKey, 10_000) : [];
  }

  /** The operators of all runs of the process. */
  operators(): OperatorRecord[] {
    return [...this.#earlierOperators, ...(this.#run?.core.isBootstrapped === true ? this.core.listOperators() : [])];
  }

  bootstrap(store: metapb.Store, region: metapb.Region): Promise<BootstrapOutcome> {
    return this.call((core) => core.bootstrap(store, region));
  }

  putStore(store: metapb.Store): Promise<void> {
    return this.call((core) => core.putStore(store));
  }

  getRegion(key: Uint8Array): RegionView | undefined {
    return this.core.getRegion(key);
  }

  getRegionById(regionId: number): RegionView | undefined {
    return this.core.getRegionById(regionId);
  }

  scanRegions(startKey: Uint8Array, endKey: Uint8Array, limit: number): RegionView[] {
    return this.core.scanRegions(startKey, endKey, limit);
  }

  askSplit(region: metapb.Region, count: number): Promise<schedulerpb.AskSplitResponse> {
    return this.call((core) => core.askSplit(region, count));
  }

  reportSplit(regions: readonly metapb.Region[]): void {
    this.core.reportSplit(regions);
  }

  storeHeartbeat(stats: schedulerpb.StoreStats): void {
    this.core.storeHeartbeat(stats);
  }

  regionHeartbeat(heartbeat: schedulerpb.RegionHeartbeatRequest): HeartbeatResult {
    return this.core.regionHeartbeat(heartbeat);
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
