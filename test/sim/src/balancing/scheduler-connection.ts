import type { metapb, schedulerpb } from '@flotilla/protocol';
import type { SimulatedRuntime } from '@flotilla/runtime';
import { InProcessSchedulerClient } from '@flotilla/scheduler-client';
import type { SimulatedScheduler } from './simulated-scheduler.ts';

/** The connection of a store or a client to the scheduler's process. The connection outlives the scheduler's crashes. */
export class SchedulerConnection extends InProcessSchedulerClient<SimulatedScheduler> {
  readonly #runtime: SimulatedRuntime;
  readonly #onReport: (region: metapb.Region) => void;

  /** `onReport` sees every region that a leader reports, even when the report is lost. */
  constructor(scheduler: SimulatedScheduler, runtime: SimulatedRuntime, onReport: (region: metapb.Region) => void) {
    super(scheduler, runtime.timers);
    this.#runtime = runtime;
    this.#onReport = onReport;
  }

  async isBootstrapped(signal?: AbortSignal): Promise<boolean> {
    return this.reach('isBootstrapped', signal).core.isBootstrapped;
  }

  async allocId(signal?: AbortSignal): Promise<number> {
    return this.reach('allocId', signal).call(({ ids }) => ids.allocate());
  }

  async allocateTimestamps(count: number, signal?: AbortSignal): Promise<schedulerpb.Timestamp> {
    return this.reach('allocateTimestamps', signal).call(({ timestamps }) => timestamps.allocate(count));
  }

  async getGcSafePoint(signal?: AbortSignal): Promise<number> {
    return this.reach('getGcSafePoint', signal).core.getGcSafePoint();
  }

  async updateGcSafePoint(safePoint: number, signal?: AbortSignal): Promise<number> {
    return this.reach('updateGcSafePoint', signal).call((core) => core.updateGcSafePoint(safePoint));
  }

  async getStore(storeId: number, signal?: AbortSignal): Promise<metapb.Store | undefined> {
    return this.reach('getStore', signal).core.getStore(storeId)?.store;
  }

  async getAllStores(signal?: AbortSignal): Promise<readonly metapb.Store[]> {
    const { core } = this.reach('getAllStores', signal);
    return core.getAllStores().map(({ store }) => store);
  }

  override regionHeartbeat(heartbeat: schedulerpb.RegionHeartbeatRequest): void {
    if (heartbeat.region !== undefined) this.#onReport(heartbeat.region);
    super.regionHeartbeat(heartbeat);
  }

  protected override get isReachable(): boolean {
    return this.scheduler.carries(this.#runtime);
  }
}
