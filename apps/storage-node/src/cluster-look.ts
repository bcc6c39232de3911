import { createRawClient, type RawClient } from '@flotilla/client';
import type { Runtime } from '@flotilla/runtime';
import {
  type AskedStore,
  type BackupCondition,
  backupConditionOf,
  conditionOf,
  type Finding,
  findLostMajority,
  gatherToleranceFacts,
  judgeHealth,
  judgeTolerance,
  OperatorClient,
  storeConditionOf,
  type Tolerance,
  type ToleranceFacts,
} from '@flotilla/scheduler-client';
import { Collector, registerFindingMetrics } from '@flotilla/server/metrics';
import { Gauge, type Registry } from 'prom-client';
import { currentEndpoints, type SchedulerLink } from './scheduler-link.ts';

/** A look costs some microseconds for each replica. Its result is used again for a while, so that a large cluster hardly notices. */
const reuseMsPerReplica = 2;
/** Every node that is scraped asks every store. A second for each store beyond the first few keeps these calls in proportion to the stores. */
const reuseMsPerStore = 1_000;
const fewStores = 7;
const longestReuseMs = 60_000;

const gauges = [
  {
    name: 'flotilla_cluster_tolerated_losses',
    help: 'How many nodes can be lost now, whichever they are, as this node sees it; 0 if it cannot find out.',
    statOf: (tolerance?: Tolerance) => tolerance,
  },
  {
    name: 'flotilla_cluster_tolerated_host_losses',
    help: 'How many hosts can be lost now with all their nodes, whichever they are; 0 if this node cannot find out.',
    statOf: (tolerance?: Tolerance) => tolerance?.hosts,
  },
  {
    name: 'flotilla_cluster_tolerated_zone_losses',
    help: 'How many zones can be lost now with all their nodes, whichever they are; 0 without zones, or if this node cannot find out.',
    statOf: (tolerance?: Tolerance) => tolerance?.zones,
  },
] as const;

/** What a node makes of one look at its cluster. */
export interface ClusterVerdict {
  readonly tolerance: Tolerance;
  readonly backups: BackupCondition;
  readonly findings: readonly Finding[];
  /** What the stores have said, from which the console takes their releases. */
  readonly stores: readonly AskedStore[];
}

/** A node's look at the whole cluster, for its probe, its console and its metrics. Nothing is opened or asked until one of them needs it. */
export class ClusterLook {
  readonly #link: SchedulerLink;
  readonly #runtime: Runtime;
  readonly #answerTimeoutMs: number;
  readonly #closing = new AbortController();
  #operators: OperatorClient | undefined;
  #client: RawClient | undefined;
  #asking: Promise<ToleranceFacts> | undefined;
  #latest: { readonly verdict: ClusterVerdict; readonly untilMs: number } | undefined;

  /** The result of the latest look for a scrape that has ended, whether or not the scrape could wait for it. */
  #scraped: { readonly findings: readonly Finding[]; readonly tolerance?: Tolerance } = { findings: [] };

  /** @param answerTimeoutMs A store that takes longer counts as silent. */
  constructor(link: SchedulerLink, runtime: Runtime, answerTimeoutMs = 1_000) {
    this.#answerTimeoutMs = answerTimeoutMs;
    this.#link = link;
    this.#runtime = runtime;
  }

  /** Asks the scheduler and all stores, once for all concurrent callers. Rejects when the scheduler does not answer. */
  facts(): Promise<ToleranceFacts> {
    this.#asking ??= this.#ask().finally(() => {
      this.#asking = undefined;
    });
    return this.#asking;
  }

  /** Judges the cluster. `hasChanged` says that an earlier result is known to be out of date. Rejects as `facts` does. */
  async verdict(hasChanged = false): Promise<ClusterVerdict> {
    const { clock } = this.#runtime;
    if (!hasChanged && this.#latest !== undefined && clock.monotonicMs() < this.#latest.untilMs) {
      return this.#latest.verdict;
    }
    this.#latest = undefined;
    const facts = await this.facts();
    const tolerance = judgeTolerance(facts);
    const { findings } = judgeHealth(conditionOf(facts, { tolerance, nowMs: clock.wallMs() }));
    // The verdict is kept for a while, and the replicas of a large cluster take much memory.
    const stores = facts.stores.map(({ status, store }) => ({ store, status: status && { ...status, regions: [] } }));
    const verdict = { tolerance, backups: backupConditionOf(facts.stores), findings, stores };
    const replicas = facts.stores.reduce((sum, { status }) => sum + (status?.regions.length ?? 0), 0);
    const reuseMs = Math.max(replicas * reuseMsPerReplica, (facts.stores.length - fewStores) * reuseMsPerStore);
    this.#latest = { verdict, untilMs: clock.monotonicMs() + Math.min(longestReuseMs, reuseMs) };
    return verdict;
  }

  /** Adds the stats and the findings to a node's metrics. `own` gives the node's own store, which it can judge without the scheduler. */
  register(registry: Registry, own?: () => AskedStore): void {
    const collector = new Collector(registry, {
      name: 'cluster',
      runtime: this.#runtime,
      gather: () => this.#judgeForScrape(own),
    });
    for (const { statOf, help, name } of gauges) {
      const gauge: Gauge = new Gauge({
        name,
        help,
        registers: [registry],
        collect: async () =>
          gauge.set(statOf((await collector.refresh()) ? this.#scraped.tolerance : undefined)?.tolerates ?? 0),
      });
    }
    registerFindingMetrics(registry, () => collector.refresh().then(() => this.#scraped.findings));
  }

  async close(): Promise<void> {
    this.#closing.abort(new Error('the node is closing'));
    await this.#asking?.catch(() => {});
    await Promise.all([this.#client?.close(), this.#operators?.close()]);
  }

  /** A store that hangs makes every look outlast its scrape. So the look goes on, and its findings serve the next scrape. */
  async #judgeForScrape(own: (() => AskedStore) | undefined): Promise<boolean> {
    this.#scraped = await this.verdict().catch(async () => ({ findings: await this.#findingsWithoutScheduler(own) }));
    return this.#scraped.tolerance !== undefined;
  }

  async #findingsWithoutScheduler(own: (() => AskedStore) | undefined): Promise<readonly Finding[]> {
    const [link, runtime, { signal }] = [this.#link, this.#runtime, this.#closing];
    if (signal.aborted) return [];
    const lostMajority = await findLostMajority(currentEndpoints(link), runtime, signal);
    const asked = own === undefined || signal.aborted ? [] : [own()];
    return judgeHealth({
      isSeenByNode: true,
      silentScheduler: { address: link.address, lostMajority },
      stores: asked.map((store) => storeConditionOf(store)),
      backups: backupConditionOf(asked),
      nowMs: runtime.clock.wallMs(),
    }).findings;
  }

  async #ask(): Promise<ToleranceFacts> {
    const [runtime, schedulerClient, { signal }] = [this.#runtime, this.#link.client, this.#closing];
    signal.throwIfAborted();
    const timeoutMs = this.#answerTimeoutMs;
    this.#operators ??= await OperatorClient.connect({
      ...{ endpoints: currentEndpoints(this.#link), runtime, signal },
      config: {
        connectTimeoutMs: timeoutMs,
        requestTimeoutMs: 2 * timeoutMs,
        electionTimeoutMs: 3_000,
        maxAttempts: 2,
      },
    });
    const config = { attemptTimeoutMs: timeoutMs, connectTimeoutMs: timeoutMs, keepaliveTimeMs: 90_000 };
    this.#client ??= createRawClient({ schedulerClient, runtime, config });
    const client = this.#client;
    const askStores = () => client.storeReports({ signal });
    const { clusterId } = schedulerClient;
    return gatherToleranceFacts({ clusterId, operators: this.#operators, askStores, runtime, signal });
  }
}
