import type { LeadHistory, metapb, schedulerpb } from '@flotilla/protocol';
import type { Runtime } from '@flotilla/runtime';
import {
  type BootstrapOutcome,
  GrpcSchedulerClient,
  isSchedulerError,
  memberAddresses,
  type RegionWithLeader,
  type RosterFields,
  type SchedulerClient,
  SchedulerError,
  timestampCallsOf,
} from '@flotilla/scheduler-client';
import { type Observable, Subject, type Subscription } from 'rxjs';
import { LocalSchedulerClient } from '../local-scheduler-client.ts';
import type { SchedulerCore } from '../scheduler-core.ts';
import type { SchedulerMember } from './scheduler-member.ts';

/**
 * The client of a store whose process runs a member of the scheduler: calls it directly while that member leads, and the leading one over
 * the network otherwise. Closing it leaves the member open.
 */
export class MemberSchedulerClient implements SchedulerClient {
  readonly clusterId: number;
  readonly #member: SchedulerMember;
  readonly #runtime: Runtime;
  readonly #otherAddresses: readonly string[];
  readonly #responses = new Subject<schedulerpb.RegionHeartbeatResponse>();
  readonly #cores: Subscription;
  #local: LocalSchedulerClient | undefined;
  #remote: GrpcSchedulerClient | undefined;
  #isClosed = false;

  /** The member must know its cluster. `otherAddresses` lead to the cluster too, and are tried when those that the member knows do not. */
  constructor(member: SchedulerMember, runtime: Runtime, otherAddresses: readonly string[] = []) {
    this.#otherAddresses = otherAddresses;
    this.#member = member;
    this.#runtime = runtime;
    this.clusterId = member.clusterId;
    this.#cores = member.cores.subscribe({
      next: (core) => this.#follow(core),
      error: () => this.#follow(undefined),
    });
  }

  get endpoints(): readonly string[] {
    const learned = this.#remote?.endpoints ?? [];
    return [...new Set([...learned, ...memberAddresses(this.#member.members), ...this.#otherAddresses])];
  }

  get regionHeartbeatResponses(): Observable<schedulerpb.RegionHeartbeatResponse> {
    return this.#responses;
  }

  /** When the outcome of an attempt is unknown, it is looked up: no other store was given our region's id. */
  async bootstrap(store: metapb.Store, region: metapb.Region, signal?: AbortSignal): Promise<BootstrapOutcome> {
    let isUnsure = false;
    const outcome = await this.#call(
      (client) => client.bootstrap(store, region, signal),
      () => {
        isUnsure = true;
      },
    );
    if (outcome === 'bootstrapped' || !isUnsure) return outcome;
    return (await this.getRegionById(region.id, signal)) === undefined ? outcome : 'bootstrapped';
  }

  isBootstrapped(signal?: AbortSignal): Promise<boolean> {
    return this.#call((client) => client.isBootstrapped(signal));
  }

  allocId(signal?: AbortSignal, storeAddress?: string): Promise<number> {
    return this.#call((client) => client.allocId(signal, storeAddress));
  }

  roster(request: RosterFields, signal?: AbortSignal): Promise<schedulerpb.RosterResponse> {
    return this.#call((client) => client.roster(request, signal));
  }

  allocateTimestamps(count: number, signal?: AbortSignal): Promise<schedulerpb.Timestamp> {
    return this.#call((client) => timestampCallsOf(client).allocateTimestamps(count, signal));
  }

  timestampsAtOnce(count: number): schedulerpb.Timestamp | undefined {
    return this.#isClosed ? undefined : this.#local?.timestampsAtOnce(count);
  }

  getGcSafePoint(signal?: AbortSignal): Promise<number> {
    return this.#call((client) => timestampCallsOf(client).getGcSafePoint(signal));
  }

  updateGcSafePoint(safePoint: number, signal?: AbortSignal): Promise<number> {
    return this.#call((client) => timestampCallsOf(client).updateGcSafePoint(safePoint, signal));
  }

  getLeadHistory(signal?: AbortSignal): Promise<LeadHistory> {
    return this.#call((client) => client.getLeadHistory(signal));
  }

  getVersionLifetime(signal?: AbortSignal): Promise<number> {
    return this.#call((client) => client.getVersionLifetime(signal));
  }

  changeVersionLifetime(lifetimeMs: number, signal?: AbortSignal): Promise<void> {
    return this.#call((client) => client.changeVersionLifetime(lifetimeMs, signal));
  }

  putStore(store: metapb.Store, signal?: AbortSignal): Promise<void> {
    return this.#call((client) => client.putStore(store, signal));
  }

  getStore(storeId: number, signal?: AbortSignal): Promise<metapb.Store | undefined> {
    return this.#call((client) => client.getStore(storeId, signal));
  }

  getAllStores(signal?: AbortSignal): Promise<readonly metapb.Store[]> {
    return this.#call((client) => client.getAllStores(signal));
  }

  getRegion(key: Uint8Array, signal?: AbortSignal): Promise<RegionWithLeader | undefined> {
    return this.#call((client) => client.getRegion(key, signal));
  }

  getRegionById(regionId: number, signal?: AbortSignal): Promise<RegionWithLeader | undefined> {
    return this.#call((client) => client.getRegionById(regionId, signal));
  }

  scanRegions(
    startKey: Uint8Array,
    endKey: Uint8Array,
    limit: number,
    signal?: AbortSignal,
  ): Promise<readonly RegionWithLeader[]> {
    return this.#call((client) => client.scanRegions(startKey, endKey, limit, signal));
  }

  askSplit(region: metapb.Region, count: number, signal?: AbortSignal): Promise<schedulerpb.AskSplitResponse> {
    return this.#call((client) => client.askSplit(region, count, signal));
  }

  reportSplit(regions: readonly metapb.Region[], signal?: AbortSignal): Promise<void> {
    return this.#call((client) => client.reportSplit(regions, signal));
  }

  storeHeartbeat(stats: schedulerpb.StoreStats, signal?: AbortSignal): Promise<void> {
    return this.#call((client) => client.storeHeartbeat(stats, signal));
  }

  regionHeartbeat(heartbeat: schedulerpb.RegionHeartbeatRequest): void {
    if (this.#isClosed) return;
    (this.#local ?? this.#reachRemote()).regionHeartbeat(heartbeat);
  }

  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#cores.unsubscribe();
    await Promise.all([this.#local?.close(), this.#remote?.close()]);
    this.#responses.complete();
  }

  /** Calls the own member while it leads; when it turns out not to, the others. */
  async #call<Answer>(
    ask: (client: LocalSchedulerClient | GrpcSchedulerClient) => Promise<Answer>,
    onUnsure: () => void = () => {},
  ): Promise<Answer> {
    if (this.#isClosed) throw new SchedulerError('closed', 'the client is closed');
    if (this.#local === undefined) return ask(this.#reachRemote());
    try {
      return await ask(this.#local);
    } catch (error) {
      const hasLostLead = isSchedulerError(error, 'unavailable') || isSchedulerError(error, 'closed');
      if (!hasLostLead || this.#isClosed) throw error;
      onUnsure();
      return ask(this.#reachRemote());
    }
  }

  #follow(core: SchedulerCore | undefined): void {
    void this.#local?.close();
    this.#local = core === undefined ? undefined : new LocalSchedulerClient(core, this.#runtime.timers);
    this.#local?.regionHeartbeatResponses.subscribe((response) => this.#responses.next(response));
  }

  #reachRemote(): GrpcSchedulerClient {
    if (this.#remote !== undefined) return this.#remote;
    const { endpoints } = this;
    this.#remote = GrpcSchedulerClient.resume({ endpoints, runtime: this.#runtime }, this.clusterId);
    this.#remote.regionHeartbeatResponses.subscribe((response) => this.#responses.next(response));
    return this.#remote;
  }
}
