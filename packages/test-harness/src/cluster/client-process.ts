import type { AttemptOutcome, StoreChannels, StoreStream } from '@flotilla/client';
import type { ClusterReach } from '@flotilla/client/routing';
import { Deadline, retry, retryPolicies, type SimulatedRuntime, untilAborted } from '@flotilla/runtime';
import { isSchedulerError, refuseIfAborted } from '@flotilla/scheduler-client';
import { NodeRun, never } from './node-run.ts';
import { SchedulerLink } from './scheduler-link.ts';
import type { TestCluster } from './test-cluster.ts';

/** Links that are cut for some time. */
interface Cut {
  readonly storeIds: readonly number[];
  readonly hasScheduler: boolean;
  readonly ended: Promise<void>;
}

const schedulerPatienceMs = 1_000;
const givenUp: AttemptOutcome<never> = { type: 'broken', cause: new Error('the caller gave up') };

/**
 * The process of a client of a test cluster. It can stand still, lose its links, and die. After its death nothing of it goes on, and what
 * it had under way is never answered.
 */
export class ClientProcess {
  readonly name: string;
  readonly runtime: SimulatedRuntime;
  readonly died: Promise<void>;
  readonly #cluster: TestCluster;
  readonly #die: () => void;
  readonly #run = new NodeRun();
  readonly #cuts = new Set<Cut>();
  #scheduler: SchedulerLink | undefined;
  #pauses = 0;

  /** Processes with the same `label` draw the same random numbers. */
  constructor(cluster: TestCluster, name: string, label = name) {
    const { promise, resolve } = Promise.withResolvers<void>();
    this.name = name;
    this.runtime = cluster.world.createRuntime(label);
    this.died = promise;
    this.#cluster = cluster;
    this.#die = resolve;
  }

  get isDead(): boolean {
    return this.#run.isOver;
  }

  die(): void {
    this.#run.end();
    this.runtime.halt();
    this.#die();
  }

  /** Stops the process as SIGSTOP does, and continues it after `ms`. */
  pauseFor(ms: number): void {
    this.#pauses += 1;
    this.runtime.pause();
    this.#cluster.clock.timers.after(ms, () => {
      this.#pauses -= 1;
      if (this.#pauses === 0) this.runtime.resume();
    });
  }

  /** Cuts the links of `reach` until `ended` resolves. As with TCP, messages wait meanwhile, unless their sender gives up. */
  async cut(storeIds: readonly number[], hasScheduler: boolean, ended: Promise<void>): Promise<void> {
    const cut = { storeIds, hasScheduler, ended };
    this.#cuts.add(cut);
    if (hasScheduler) this.#scheduler?.hang(false);
    await ended;
    this.#cuts.delete(cut);
    if (hasScheduler && !this.#cuts.values().some((other) => other.hasScheduler)) this.#scheduler?.replace();
  }

  /** The ways of this process to the cluster. `onRequest` sees each request to a store in its encoded form. */
  reach(onRequest: (bytes: Uint8Array) => void): ClusterReach {
    const reach = this.#cluster.reachOf(this.runtime, { through: (inner) => this.#cuttable(inner, onRequest) });
    this.#scheduler = new SchedulerLink(reach.schedulerClient, this.#run, (call, signal) =>
      this.#patiently(call, signal),
    );
    return { ...reach, schedulerClient: this.#scheduler };
  }

  /** The same stream, which the operating system ends when the process dies. */
  protected mortalStream<Response>(stream: StoreStream<Response>): StoreStream<Response> {
    void this.died.then(() => stream.close());
    return { next: () => stream.next().then((event) => (this.isDead ? never() : event)), close: () => stream.close() };
  }

  /** A real client repeats a call while the scheduler is away. A failure that took no time would let a program's loop keep time from passing. */
  async #patiently<T>(call: () => Promise<T>, signal: AbortSignal | undefined): Promise<T> {
    const mayRetry = (error: unknown): boolean => isSchedulerError(error, 'unavailable');
    try {
      return await retry(
        this.runtime,
        { policy: retryPolicies.change, timeoutMs: schedulerPatienceMs, signal, mayRetry },
        call,
      );
    } catch (error) {
      refuseIfAborted(signal);
      throw error;
    }
  }

  #cuttable(inner: StoreChannels, onRequest: (bytes: Uint8Array) => void): StoreChannels {
    return {
      attempt: async (storeId, method, request, signal, timeoutMs) => {
        onRequest(method.requestSerialize(request));
        using deadline = new Deadline(this.runtime, { signal, timeoutMs });
        if (!(await this.#gotThrough(storeId, deadline.signal))) return givenUp;
        const outcome = await inner.attempt(storeId, method, request, deadline.signal);
        return (await this.#gotThrough(storeId, deadline.signal)) ? outcome : givenUp;
      },
      stream: (storeId, method, request) => {
        const stream = this.mortalStream(inner.stream(storeId, method, request));
        const closing = new AbortController();
        return {
          next: async () => {
            const event = await stream.next();
            return (await this.#gotThrough(storeId, closing.signal)) ? event : { type: 'ended' };
          },
          close() {
            closing.abort();
            stream.close();
          },
        };
      },
      isAnswering: (storeId) => this.#cutOf(storeId) === undefined && inner.isAnswering?.(storeId) === true,
      doubt: (storeId) => inner.doubt(storeId),
      close: () => inner.close(),
    };
  }

  /** Waits while the link to a store is cut. Returns false if the signal aborts first. */
  async #gotThrough(storeId: number, signal: AbortSignal): Promise<boolean> {
    for (let cut = this.#cutOf(storeId); cut !== undefined; cut = this.#cutOf(storeId)) {
      // The process's own timer keeps the message from a process that stands still or has died.
      const resumed = cut.ended.then(() => this.runtime.timers.sleep(0));
      await untilAborted(resumed, signal).catch(() => {});
      if (signal.aborted) return false;
    }
    return true;
  }

  #cutOf(storeId: number): Cut | undefined {
    return this.#cuts.values().find(({ storeIds }) => storeIds.includes(storeId));
  }
}
