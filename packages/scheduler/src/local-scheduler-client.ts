import type { LeadHistory, metapb, schedulerpb } from '@flotilla/protocol';
import { InProcessSchedulerClient, type RosterFields } from '@flotilla/scheduler-client';
import type { SchedulerCore } from './scheduler-core.ts';

/** A store's client to a scheduler in the same process. Closing it leaves the core open. */
export class LocalSchedulerClient extends InProcessSchedulerClient<SchedulerCore> {
  async isBootstrapped(signal?: AbortSignal): Promise<boolean> {
    return this.reach('isBootstrapped', signal).isBootstrapped;
  }

  async allocId(signal?: AbortSignal, storeAddress?: string): Promise<number> {
    return this.reach('allocId', signal).allocateId(storeAddress);
  }

  async roster(request: RosterFields, signal?: AbortSignal): Promise<schedulerpb.RosterResponse> {
    return this.reach('roster', signal).roster(request);
  }

  async allocateTimestamps(count: number, signal?: AbortSignal): Promise<schedulerpb.Timestamp> {
    return this.reach('allocateTimestamps', signal).timestamps.allocate(count);
  }

  timestampsAtOnce(count: number): schedulerpb.Timestamp | undefined {
    return this.reached?.timestamps.allocateAtOnce(count);
  }

  async getGcSafePoint(signal?: AbortSignal): Promise<number> {
    return this.reach('getGcSafePoint', signal).getGcSafePoint();
  }

  async updateGcSafePoint(safePoint: number, signal?: AbortSignal): Promise<number> {
    return this.reach('updateGcSafePoint', signal).updateGcSafePoint(safePoint);
  }

  async getLeadHistory(signal?: AbortSignal): Promise<LeadHistory> {
    return this.reach('getLeadHistory', signal).timestamps.leadHistory;
  }

  async getVersionLifetime(signal?: AbortSignal): Promise<number> {
    const { versionLifetimeSec = 0 } = this.reach('getVersionLifetime', signal).control.settings;
    return Math.round(versionLifetimeSec * 1_000);
  }

  async changeVersionLifetime(lifetimeMs: number, signal?: AbortSignal): Promise<void> {
    await this.reach('changeVersionLifetime', signal).control.changeSettings({
      versionLifetimeSec: lifetimeMs / 1_000,
    });
  }

  async getStore(storeId: number, signal?: AbortSignal): Promise<metapb.Store | undefined> {
    return this.reach('getStore', signal).getStore(storeId)?.store;
  }

  async getAllStores(signal?: AbortSignal): Promise<readonly metapb.Store[]> {
    return this.reach('getAllStores', signal).getStoreRecords();
  }
}
