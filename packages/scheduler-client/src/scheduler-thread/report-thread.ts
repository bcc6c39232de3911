import type { schedulerpb } from '@flotilla/protocol';
import { type Runtime, retry, retryPolicies } from '@flotilla/runtime';
import { type Observable, Subject } from 'rxjs';
import type { SchedulerClient, SchedulerWorkerStats } from '../scheduler-client.ts';
import { isSchedulerError } from '../scheduler-error.ts';
import { ThreadSchedulerClient } from './thread-scheduler-client.ts';

const statsBeforeStart: SchedulerWorkerStats = {
  done: 0,
  failed: 0,
  retried: 0,
  replaced: 0,
  pending: 0,
  isRunning: false,
  runsOn: 'thread',
};

/** The calls by which a store reports to the scheduler and gets its orders. */
type Reports = Pick<
  SchedulerClient,
  | 'regionHeartbeat'
  | 'regionHeartbeatResponses'
  | 'storeHeartbeat'
  | 'askSplit'
  | 'reportSplit'
  | 'workerStats'
  | 'close'
>;

/**
 * A client whose heartbeats, split reports and orders are carried by a scheduler thread, while all other calls, timestamps among them, go
 * straight to `direct`. It is for a store that has a member of the scheduler in its process. Closing it closes `direct` too.
 *
 * The thread starts with the first report. Reports take the direct way until the thread has reached the scheduler, and again when it no
 * longer does. So a node's start does not wait for the thread, and a node works even if it cannot reach its own advertised address.
 */
export function withReportThread(direct: SchedulerClient, runtime: Runtime): SchedulerClient {
  const reports: Reports = new ReportThread(direct, runtime);
  return new Proxy(direct, {
    get(_, name) {
      const owner = Object.hasOwn(ReportThread.prototype, name) ? reports : direct;
      const value: unknown = Reflect.get(owner, name, owner);
      return typeof value === 'function' ? value.bind(owner) : value;
    },
  });
}

class ReportThread implements Reports {
  readonly #direct: SchedulerClient;
  readonly #runtime: Runtime;
  readonly #orders = new Subject<schedulerpb.RegionHeartbeatResponse>();
  readonly #closing = new AbortController();
  #thread: ThreadSchedulerClient | undefined;
  /** `ordered` means that an order has come through the thread, so that the same orders on the direct way are copies. */
  #state: 'probing' | 'reached' | 'ordered' = 'probing';

  constructor(direct: SchedulerClient, runtime: Runtime) {
    this.#direct = direct;
    this.#runtime = runtime;
    direct.regionHeartbeatResponses.subscribe((order) => {
      if (this.#state !== 'ordered') this.#orders.next(order);
    });
  }

  get regionHeartbeatResponses(): Observable<schedulerpb.RegionHeartbeatResponse> {
    return this.#orders;
  }

  get workerStats(): SchedulerWorkerStats {
    if (this.#thread === undefined) return statsBeforeStart;
    return { ...this.#thread.workerStats, runsOn: this.#state === 'probing' ? 'inline' : 'thread' };
  }

  regionHeartbeat(heartbeat: schedulerpb.RegionHeartbeatRequest): void {
    this.#route().regionHeartbeat(heartbeat);
  }

  async storeHeartbeat(stats: schedulerpb.StoreStats, signal?: AbortSignal): Promise<void> {
    const route = this.#route();
    try {
      await route.storeHeartbeat(stats, signal);
    } catch (error) {
      const isUnanswered = isSchedulerError(error, 'unavailable') || isSchedulerError(error, 'cancelled');
      if (isUnanswered && route !== this.#direct && this.#state !== 'probing') void this.#probe(route);
      throw error;
    }
  }

  askSplit(...args: Parameters<Reports['askSplit']>): Promise<schedulerpb.AskSplitResponse> {
    return this.#route().askSplit(...args);
  }

  reportSplit(...args: Parameters<Reports['reportSplit']>): Promise<void> {
    return this.#route().reportSplit(...args);
  }

  async close(): Promise<void> {
    this.#closing.abort();
    await Promise.all([this.#thread?.close(), this.#direct.close()]);
    this.#orders.complete();
  }

  #route(): SchedulerClient {
    if (this.#thread === undefined && !this.#closing.signal.aborted) this.#start();
    return this.#state === 'probing' || this.#thread === undefined ? this.#direct : this.#thread;
  }

  #start(): void {
    const { clusterId, endpoints = [] } = this.#direct;
    this.#thread = ThreadSchedulerClient.resume({ endpoints, runtime: this.#runtime }, clusterId);
    this.#thread.regionHeartbeatResponses.subscribe((order) => {
      if (this.#state === 'reached') this.#state = 'ordered';
      this.#orders.next(order);
    });
    void this.#probe(this.#thread);
  }

  /** Calls the scheduler through the thread until it answers. */
  async #probe(thread: SchedulerClient): Promise<void> {
    const { signal } = this.#closing;
    this.#state = 'probing';
    const mayRetry = (error: unknown, failures: number): boolean => {
      if (failures === 1 && !signal.aborted) {
        this.#runtime.logger.warn(
          "the scheduler thread does not reach the scheduler; the store's thread sends the heartbeats",
          {
            endpoints: thread.endpoints,
            error,
          },
        );
      }
      return true;
    };
    // Only the signal ends the attempts.
    await retry(this.#runtime, { policy: retryPolicies.outage, signal, mayRetry }, async () => {
      await thread.isBootstrapped(signal);
      this.#state = 'reached';
    }).catch(() => {});
  }
}
