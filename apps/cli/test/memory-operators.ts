import { flotillapb, metapb, schedulerpb } from '@flotilla/protocol';
import {
  type ExplainedThing,
  type SchedulerChangeFields,
  SchedulerError,
  type StoreChangeFields,
} from '@flotilla/scheduler-client';
import type { ClusterOperators } from '../src/cluster-connection.ts';

/** A scheduler's orders in memory: it takes every order, and tests say what becomes of it. */
export class MemoryOperators implements ClusterOperators {
  regions: flotillapb.RegionInfo[] = [];
  stores: flotillapb.StoreInfo[] = [];
  schedulers: flotillapb.SchedulerInfo[] = [];
  settings: flotillapb.SettingInfo[] = [];
  members: flotillapb.MemberInfo[] = [];
  explanation = flotillapb.ExplainResponse.create({});
  /** What was asked for about schedulers, settings and stores. */
  readonly changes: unknown[] = [];
  readonly ordered: { readonly regionId: number; readonly order: Partial<flotillapb.RegionOrder> }[] = [];
  /** Thrown at the next order. */
  refusal: SchedulerError | undefined;
  /** The operator as it stands; undefined once the scheduler has forgotten it. */
  current: flotillapb.OperatorInfo | undefined;

  async order(regionId: number, order: Partial<flotillapb.RegionOrder>): Promise<flotillapb.OperatorInfo> {
    if (this.refusal !== undefined) throw this.refusal;
    this.ordered.push({ regionId, order });
    const steps = ['add the learner', 'promote'].map((description) => ({ description, isFinished: false }));
    const status = schedulerpb.OperatorStatus.RUNNING;
    this.current = flotillapb.OperatorInfo.create({ id: 31, regionId, kind: 'admin', status, steps });
    return this.current;
  }

  async inherit(timestampMs: number, formerClusterIds: readonly number[]): Promise<void> {
    this.changes.push({ timestampMs, formerClusterIds });
  }

  async getMembers(): Promise<schedulerpb.GetMembersResponse> {
    return schedulerpb.GetMembersResponse.create({});
  }

  /** Finishes the operator's next step; after the last one it is done. */
  finishStep(): void {
    const { current } = this;
    if (current === undefined) return;
    const next = current.steps.findIndex(({ isFinished }) => !isFinished);
    const steps = current.steps.map((step, position) => ({ ...step, isFinished: position <= next }));
    const { SUCCESS, RUNNING } = schedulerpb.OperatorStatus;
    const isDone = steps.every(({ isFinished }) => isFinished);
    this.current = { ...current, steps, status: isDone ? SUCCESS : RUNNING };
  }

  async find(): Promise<flotillapb.OperatorInfo | undefined> {
    return this.current;
  }

  async cancel(): Promise<flotillapb.OperatorInfo | undefined> {
    if (this.current === undefined) return undefined;
    this.current = { ...this.current, status: schedulerpb.OperatorStatus.CANCEL, reason: 'cancelled' };
    return this.current;
  }

  async getRegion(regionId: number): Promise<flotillapb.RegionInfo> {
    const found = this.regions.find(({ region }) => region?.id === regionId);
    if (found === undefined) throw new SchedulerError('regionNotFound', `region ${regionId} is unknown`);
    return { ...found, operator: this.current };
  }

  async getRegionAt(key: Uint8Array): Promise<flotillapb.RegionInfo | undefined> {
    return this.regions.find(({ region }) => {
      const { startKey, endKey } = region ?? { startKey: key, endKey: key };
      return Buffer.compare(startKey, key) <= 0 && (endKey.length === 0 || Buffer.compare(key, endKey) < 0);
    });
  }

  async listRegions(): Promise<readonly flotillapb.RegionInfo[]> {
    return this.regions;
  }

  async changeStoreState(storeId: number, change: flotillapb.StoreStateChange): Promise<metapb.Store> {
    const store = this.stores.find((info) => info.store?.id === storeId)?.store;
    if (store === undefined) throw new SchedulerError('impossible', `there is no store ${storeId}`);
    const { Offline, Up } = metapb.StoreState;
    return { ...store, state: change === flotillapb.StoreStateChange.RemoveStore ? Offline : Up };
  }

  async listStores(): Promise<readonly flotillapb.StoreInfo[]> {
    return this.stores;
  }

  async listOperators(): Promise<readonly flotillapb.OperatorInfo[]> {
    return this.current === undefined ? [] : [this.current];
  }

  async listSchedulers(): Promise<readonly flotillapb.SchedulerInfo[]> {
    return this.schedulers;
  }

  async changeScheduler(fields: SchedulerChangeFields): Promise<void> {
    if (this.refusal !== undefined) throw this.refusal;
    this.changes.push(fields);
  }

  async explain(about: ExplainedThing): Promise<flotillapb.ExplainResponse> {
    this.changes.push(about);
    return this.explanation;
  }

  async listSettings(): Promise<readonly flotillapb.SettingInfo[]> {
    return this.settings;
  }

  async changeSettings(
    settings: readonly flotillapb.Label[],
    isDryRun: boolean,
  ): Promise<flotillapb.ChangeSettingsResponse> {
    this.changes.push({ settings, isDryRun });
    const moves = isDryRun ? ['region 4: add a replica'] : [];
    return flotillapb.ChangeSettingsResponse.create({ moves });
  }

  async listMembers(): Promise<readonly flotillapb.MemberInfo[]> {
    return this.members;
  }

  async removeMember(memberId: number): Promise<void> {
    if (this.refusal !== undefined) throw this.refusal;
    this.members = this.members.filter(({ member }) => member?.memberId !== memberId);
  }

  async changeStore(fields: StoreChangeFields): Promise<void> {
    this.changes.push(fields);
  }
}
