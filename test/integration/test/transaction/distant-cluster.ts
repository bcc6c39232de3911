import { collectionPrefix, indexCatalogKey, indexRowsPrefix } from '@flotilla/region';
import { TestCluster, type TestClusterOptions, type TransactionClientPlan } from '@flotilla/test-harness';
import { clusterKeyOf, createTransactionClient } from '@flotilla/transaction';

/**
 * Where the leaders are.
 *
 * - `best`: all data lie in one region, and its leader's node leads the scheduler too.
 * - `worst`: the collections `notes` and `users`, the queues, and the rows of indexes each have a region, whose leaders lie on different
 *   nodes. The scheduler's leader is on none of these.
 */
export type Placement = 'best' | 'worst';

export const roundTripMs = 60;

/** A simulated cluster in which every message between two processes takes half of `roundTripMs`, and nothing else takes time. */
export class DistantCluster extends TestCluster {
  static async create(placement: Placement, options: TestClusterOptions = {}): Promise<DistantCluster> {
    // Seldom ticks and reports keep the simulated minute cheap.
    const intervals = { logGcIntervalMs: 5_000, splitCheckIntervalMs: 5_000, regionHeartbeatIntervalMs: 1_000 };
    const cluster = new DistantCluster({
      ...options,
      config: { tickIntervalMs: 250, ...intervals, ...options.config },
    });
    await cluster.grow(3);
    if (placement === 'worst') await cluster.#spread();
    for (const node of cluster.nodes) {
      if (placement === 'worst' || node !== cluster.leader()) cluster.#delayTimestamps(node.schedulerLink!);
    }
    const link = { drop: 0, duplicate: 0, minDelayMs: roundTripMs / 2, maxDelayMs: roundTripMs / 2 };
    cluster.network.faults = link;
    cluster.network.clientFaults = link;
    return cluster;
  }

  /** A client in a process of its own. */
  connect(name: string, plan: TransactionClientPlan = {}) {
    const options = this.transactionClientOptions(name, plan);
    this.#delayTimestamps(options.schedulerClient);
    return createTransactionClient(options);
  }

  /** The round trips for which a call waits after a pause: the second fewest of some runs, since a client learns, and other work only adds. */
  async roundTripsOf(call: () => Promise<unknown>, runs = 5): Promise<number> {
    const counts: number[] = [];
    for (let run = 0; run < runs; run += 1) {
      await this.sleep(6 * roundTripMs);
      const beganMs = this.world.nowMs;
      counts.push(((await this.run(call().then(() => this.world.nowMs))) - beganMs) / roundTripMs);
    }
    return counts.sort((one, other) => one - other)[1]!;
  }

  async #spread(): Promise<void> {
    const bounds = [collectionPrefix('queue:'), indexCatalogKey('users'), indexRowsPrefix('users')].map(clusterKeyOf);
    for (const bound of bounds) await this.orders.split(bound);
    for (const [at, bound] of bounds.entries()) {
      const node = this.nodes[(at + 1) % this.nodes.length]!;
      await this.orders.transferLeader(this.scheduler.mustRegion(bound).id, node);
    }
  }

  #delayTimestamps(scheduler: { allocateTimestamps?(count: number): Promise<unknown> }): void {
    const allocate = scheduler.allocateTimestamps!.bind(scheduler);
    const travel = () => this.clock.timers.sleep(roundTripMs / 2);
    scheduler.allocateTimestamps = (count) => travel().then(() => allocate(count).finally(travel));
  }
}
