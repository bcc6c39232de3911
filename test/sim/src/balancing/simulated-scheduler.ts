import type { metapb, schedulerpb } from '@flotilla/protocol';
import type { SimulatedRuntime } from '@flotilla/runtime';
import type { HeartbeatResult, RegionView, SchedulerCore } from '@flotilla/scheduler';
import { type BootstrapOutcome, SchedulerError } from '@flotilla/scheduler-client';
import { Subject } from 'rxjs';

const noKey = new Uint8Array(0);

/** The real scheduler as stores and clients of a simulation call it, whichever process runs it at the moment. */
export abstract class SimulatedScheduler {
  readonly orders = new Subject<schedulerpb.RegionHeartbeatResponse>();
  clusterId = 0;
  readonly #underWay = new Set<(error: SchedulerError) => void>();

  /** @throws {SchedulerError} with code `unavailable` while no process runs the scheduler. */
  abstract get core(): SchedulerCore;

  abstract get isRunning(): boolean;

  /** Draws whether one message gets through between the scheduler and another process. */
  abstract carries(other: SimulatedRuntime): boolean;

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
    return this.isRunning && this.core.isBootstrapped ? this.scanRegions(noKey, noKey, 10_000) : [];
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

  /** Fails the calls under way, as the end of the scheduler's process does. */
  protected failCalls(): void {
    for (const fail of this.#underWay) fail(new SchedulerError('unavailable', 'the scheduler has crashed'));
    this.#underWay.clear();
  }
}
