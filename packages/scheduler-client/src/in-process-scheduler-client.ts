import type { metapb, schedulerpb } from '@flotilla/protocol';
import { type Timers, withOwnBytes } from '@flotilla/runtime';
import { type Observable, Subject, type Subscription } from 'rxjs';
import type { BootstrapOutcome, RegionWithLeader, SchedulerClient } from './scheduler-client.ts';
import { isSchedulerError, refuseIfAborted, SchedulerError } from './scheduler-error.ts';

/** A scheduler that is called directly. */
export interface InProcessScheduler {
  readonly clusterId: number;
  /** Operator steps that the scheduler pushes between heartbeats. */
  readonly orders: Observable<schedulerpb.RegionHeartbeatResponse>;
  bootstrap(store: metapb.Store, region: metapb.Region): BootstrapOutcome | Promise<BootstrapOutcome>;
  putStore(store: metapb.Store): void | Promise<void>;
  getRegion(key: Uint8Array): RegionWithLeader | undefined;
  getRegionById(regionId: number): RegionWithLeader | undefined;
  scanRegions(startKey: Uint8Array, endKey: Uint8Array, limit: number): readonly RegionWithLeader[];
  askSplit(region: metapb.Region, count: number): schedulerpb.AskSplitResponse | Promise<schedulerpb.AskSplitResponse>;
  reportSplit(regions: readonly metapb.Region[]): void;
  storeHeartbeat(stats: schedulerpb.StoreStats): void;
  /** A report that a newer one has overtaken gets no response. */
  regionHeartbeat(heartbeat: schedulerpb.RegionHeartbeatRequest): {
    readonly type: string;
    readonly response?: schedulerpb.RegionHeartbeatResponse;
  };
}

/**
 * One store's client of a scheduler in the same process. Closing the client leaves the scheduler open. Answers to heartbeats arrive
 * after the sender has returned, never within. Regions are copied in both directions, so that the scheduler shares no keys with a caller.
 */
export abstract class InProcessSchedulerClient<Scheduler extends InProcessScheduler> implements SchedulerClient {
  protected readonly scheduler: Scheduler;
  readonly #timers: Timers;
  readonly #responses = new Subject<schedulerpb.RegionHeartbeatResponse>();
  readonly #orders: Subscription;
  /** The store that reports through this client; 0 before its first report. */
  #storeId = 0;
  #isClosed = false;

  constructor(scheduler: Scheduler, timers: Timers) {
    this.scheduler = scheduler;
    this.#timers = timers;
    this.#orders = scheduler.orders.subscribe((order) => {
      if (order.targetPeer?.storeId === this.#storeId) this.#answerLater(order);
    });
  }

  get clusterId(): number {
    return this.scheduler.clusterId;
  }

  get regionHeartbeatResponses(): Observable<schedulerpb.RegionHeartbeatResponse> {
    return this.#responses;
  }

  abstract isBootstrapped(signal?: AbortSignal): Promise<boolean>;
  abstract allocId(signal?: AbortSignal): Promise<number>;
  abstract allocateTimestamps(count: number, signal?: AbortSignal): Promise<schedulerpb.Timestamp>;
  abstract getGcSafePoint(signal?: AbortSignal): Promise<number>;
  abstract updateGcSafePoint(safePoint: number, signal?: AbortSignal): Promise<number>;
  abstract getStore(storeId: number, signal?: AbortSignal): Promise<metapb.Store | undefined>;
  abstract getAllStores(signal?: AbortSignal): Promise<readonly metapb.Store[]>;

  async bootstrap(store: metapb.Store, region: metapb.Region, signal?: AbortSignal): Promise<BootstrapOutcome> {
    return this.reach('bootstrap', signal).bootstrap(store, withOwnBytes(region));
  }

  async putStore(store: metapb.Store, signal?: AbortSignal): Promise<void> {
    return this.reach('putStore', signal).putStore(store);
  }

  async getRegion(key: Uint8Array, signal?: AbortSignal): Promise<RegionWithLeader | undefined> {
    return withOwnBytes(this.reach('getRegion', signal).getRegion(key));
  }

  async getRegionById(regionId: number, signal?: AbortSignal): Promise<RegionWithLeader | undefined> {
    return withOwnBytes(this.reach('getRegionById', signal).getRegionById(regionId));
  }

  async scanRegions(
    startKey: Uint8Array,
    endKey: Uint8Array,
    limit: number,
    signal?: AbortSignal,
  ): Promise<readonly RegionWithLeader[]> {
    return withOwnBytes(this.reach('scanRegions', signal).scanRegions(startKey, endKey, limit));
  }

  async askSplit(region: metapb.Region, count: number, signal?: AbortSignal): Promise<schedulerpb.AskSplitResponse> {
    return this.reach('askSplit', signal).askSplit(withOwnBytes(region), count);
  }

  async reportSplit(regions: readonly metapb.Region[], signal?: AbortSignal): Promise<void> {
    this.reach('reportSplit', signal).reportSplit(withOwnBytes(regions));
  }

  async storeHeartbeat(stats: schedulerpb.StoreStats, signal?: AbortSignal): Promise<void> {
    this.reach('storeHeartbeat', signal).storeHeartbeat(stats);
  }

  regionHeartbeat(heartbeat: schedulerpb.RegionHeartbeatRequest): void {
    if (this.#isClosed || !this.isReachable) return;
    this.#storeId = heartbeat.leader?.storeId ?? this.#storeId;
    const response = this.#report(withOwnBytes(heartbeat));
    if (response !== undefined) this.#answerLater(response);
  }

  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#orders.unsubscribe();
    this.#responses.complete();
  }

  /** Whether calls arrive, and answers come back. */
  protected get isReachable(): boolean {
    return true;
  }

  /** The scheduler, unless a call would fail. */
  protected get reached(): Scheduler | undefined {
    return this.#isClosed || !this.isReachable ? undefined : this.scheduler;
  }

  /** The scheduler, for one call. @throws {SchedulerError} when the client is closed or does not reach it, or `signal` has aborted. */
  protected reach(call: string, signal: AbortSignal | undefined): Scheduler {
    if (this.#isClosed) throw new SchedulerError('closed', `${call}: the client is closed`);
    refuseIfAborted(signal, call);
    if (!this.isReachable) throw new SchedulerError('unavailable', `${call}: the scheduler cannot be reached`);
    return this.scheduler;
  }

  #answerLater(response: schedulerpb.RegionHeartbeatResponse): void {
    this.#timers.defer(() => {
      if (!this.#isClosed && this.isReachable) this.#responses.next(withOwnBytes(response));
    });
  }

  /** The answer, if any: a report before the bootstrap gets none, and the next one makes it good. */
  #report(heartbeat: schedulerpb.RegionHeartbeatRequest): schedulerpb.RegionHeartbeatResponse | undefined {
    try {
      return this.scheduler.regionHeartbeat(heartbeat).response;
    } catch (error) {
      if (isSchedulerError(error, 'notBootstrapped')) return undefined;
      throw error;
    }
  }
}
