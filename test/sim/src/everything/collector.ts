import type { Random } from '@flotilla/runtime';
import { timestampCallsOf } from '@flotilla/scheduler-client';
import type { TestCluster } from '@flotilla/test-harness';
import {
  createTransactionClient,
  physicalOf,
  type TransactionClient,
  type TransactionClientOptions,
} from '@flotilla/transaction';
import { commitOf } from './distant-oracle.ts';
import type { Auditor } from './watchers.ts';

const patienceMs = 2_000;

/** Collects old versions, as far as the auditor has read them and no further. */
export class Collector {
  readonly client: TransactionClient<Uint8Array>;
  readonly #cluster: TestCluster;
  readonly #auditor: Auditor;

  constructor(cluster: TestCluster, auditor: Auditor) {
    this.client = createTransactionClient(behindAuditor('collector', cluster, auditor));
    this.#cluster = cluster;
    this.#auditor = auditor;
  }

  /** Makes one attempt, which a fault may thwart. */
  async collect(random: Random): Promise<void> {
    const patience = new AbortController();
    const timer = this.#cluster.clock.timers.after(patienceMs, () => patience.abort());
    await this.#auditor.catchUp(patience.signal);
    // Half of the collections are spread, and some of those are still at work when the next one comes.
    const spreadMs = Math.max(0, random.integer(-400, 400));
    await this.client.collect(random.integer(0, 200), patience.signal, spreadMs).catch(() => {});
    timer.cancel();
  }
}

/** The options of a client whose safe points stay behind what the auditor has read. */
export function behindAuditor(name: string, cluster: TestCluster, auditor: Auditor): TransactionClientOptions {
  const options = cluster.transactionClientOptions(name);
  const scheduler = timestampCallsOf(cluster.scheduler.createClient());
  const auditedMs = (): number => physicalOf(commitOf(auditor.version)) - 1;
  Object.assign(options.schedulerClient, {
    updateGcSafePoint: (safeMs: number) => scheduler.updateGcSafePoint(Math.min(safeMs, auditedMs())),
  });
  return options;
}
