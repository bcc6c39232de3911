import type { metapb, schedulerpb } from '@flotilla/protocol';
import { type InProcessScheduler, InProcessSchedulerClient } from '../in-process-scheduler-client.ts';

/** The methods of `MockScheduler` that its clients call. */
interface ReachedMock extends InProcessScheduler {
  readonly available: boolean;
  gcSafePoint: number;
  readonly timestampsAtOnce: ((count: number) => schedulerpb.Timestamp | undefined) | undefined;
  isBootstrapped(): boolean;
  allocId(): number;
  allocateTimestamps(count: number): schedulerpb.Timestamp;
  getStore(storeId: number): metapb.Store | undefined;
  getAllStores(): metapb.Store[];
}

/**
 * One store's view of a `MockScheduler`. A region heartbeat that cannot follow from what was reported before throws an
 * `InvariantError`.
 */
export class MockSchedulerClient extends InProcessSchedulerClient<ReachedMock> {
  async isBootstrapped(signal?: AbortSignal): Promise<boolean> {
    return this.reach('isBootstrapped', signal).isBootstrapped();
  }

  async allocId(signal?: AbortSignal): Promise<number> {
    return this.reach('allocId', signal).allocId();
  }

  async allocateTimestamps(count: number, signal?: AbortSignal): Promise<schedulerpb.Timestamp> {
    return this.reach('allocateTimestamps', signal).allocateTimestamps(count);
  }

  timestampsAtOnce(count: number): schedulerpb.Timestamp | undefined {
    return this.reached?.timestampsAtOnce?.(count);
  }

  async getGcSafePoint(signal?: AbortSignal): Promise<number> {
    return this.reach('getGcSafePoint', signal).gcSafePoint;
  }

  async updateGcSafePoint(safePoint: number, signal?: AbortSignal): Promise<number> {
    const scheduler = this.reach('updateGcSafePoint', signal);
    scheduler.gcSafePoint = Math.max(scheduler.gcSafePoint, safePoint);
    return scheduler.gcSafePoint;
  }

  async getStore(storeId: number, signal?: AbortSignal): Promise<metapb.Store | undefined> {
    return this.reach('getStore', signal).getStore(storeId);
  }

  async getAllStores(signal?: AbortSignal): Promise<readonly metapb.Store[]> {
    return this.reach('getAllStores', signal).getAllStores();
  }

  protected override get isReachable(): boolean {
    return this.scheduler.available;
  }
}
