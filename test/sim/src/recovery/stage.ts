import { type metapb, schedulerpb } from '@flotilla/protocol';
import { defaultRaftStoreConfig, type RaftStoreConfig } from '@flotilla/raftstore';
import type { Random } from '@flotilla/runtime';
import type { RegionOrder } from '@flotilla/scheduler';
import type { OperatorRecord } from '@flotilla/scheduler-client';
import type { SimulatedClient, TestNode } from '@flotilla/test-harness';
import { findFlaw, unrestUnder } from '../balancing/rest.ts';
import { SchedulerConnection } from '../balancing/scheduler-connection.ts';
import { SchedulerProcess } from '../balancing/scheduler-process.ts';
import { EventTrace } from '../event-trace.ts';
import { DrawnCluster } from '../limits.ts';
import { awaitNoUnrest, restWithinMs } from '../unrest.ts';
import { ViolationError } from '../violation-error.ts';

/** A course of faults and orders that may leave something stuck. */
export interface Setback {
  readonly description: string;
  /** The replicas of each region, and the stores at the beginning; 3 unless given. */
  readonly replicas?: number;
  /** Where the stores' configuration differs from the defaults. */
  readonly config?: Partial<RaftStoreConfig>;
  /** Returns when the faults have ended. @throws {ViolationError} */
  play(stage: Stage): Promise<void>;
}

const syncMs = { min: 0.1, max: 4 };

/** Real stores with coordination under the real scheduler, all at the pace of their defaults. The scheduler repairs, and does not balance. */
export class Stage {
  readonly cluster: DrawnCluster;
  readonly scheduler: SchedulerProcess;
  readonly trace: EventTrace;
  readonly random: Random;
  #client: SimulatedClient | undefined;
  readonly #replicas: number;

  constructor(seed: number, { config, replicas = 3 }: Setback) {
    const cluster = new DrawnCluster({
      seed,
      config: { ...defaultRaftStoreConfig, hibernateAfterMs: seed % 2 === 0 ? 5_000 : 0, ...config },
      coordinates: true,
      syncMs,
      connectScheduler: (runtime) => new SchedulerConnection(this.scheduler, runtime, () => {}),
    });
    this.cluster = cluster;
    this.scheduler = new SchedulerProcess(cluster.world, {
      syncMs,
      timeScale: 1,
      schedulerConfig: { maxPeerCount: replicas },
    });
    this.trace = new EventTrace(() => cluster.world.nowMs);
    this.random = cluster.world.random.fork('setback');
    this.#replicas = replicas;
  }

  async open(): Promise<void> {
    const { cluster, scheduler } = this;
    await cluster.run(scheduler.start());
    while (cluster.nodes.length < this.#replicas) await cluster.addNode();
    const limits = { leaderScheduleLimit: 0, regionScheduleLimit: 0, hotRegionScheduleLimit: 0 };
    await cluster.run(scheduler.core.control.changeSettings(limits));
    await this.expect(
      'the first regions are whole',
      () => scheduler.regions().length === 3 && this.#flaw === undefined,
    );
  }

  /** Adds a store without replicas, and waits until the scheduler has heard from it. */
  async addSpare(): Promise<TestNode> {
    const spare = await this.cluster.addNode();
    await this.expect('a new store reports', () => this.scheduler.core.getStore(spare.storeId)?.liveness === 'up');
    return spare;
  }

  /** The region that holds a key, as the scheduler knows it. */
  regionAt(key: string): metapb.Region {
    const view = this.scheduler.getRegion(Buffer.from(key));
    if (view === undefined) throw new ViolationError(`the scheduler knows no region at ${key}`);
    return view.region;
  }

  /** The nodes with a replica of the region that holds a key, its leader first. */
  nodesAt(key: string): TestNode[] {
    const { id, peers } = this.regionAt(key);
    const leader = this.cluster.leader(id);
    const nodes = this.cluster.nodes.filter((node) => peers.some(({ storeId }) => storeId === node.storeId));
    return nodes.sort((left, right) => Number(right === leader) - Number(left === leader));
  }

  get client(): SimulatedClient {
    this.#client ??= this.cluster.createClient('writer');
    return this.#client;
  }

  /** Gives an order for the region that holds a key; returns the id of its operator. */
  async order(key: string, order: RegionOrder): Promise<number> {
    const { id } = this.regionAt(key);
    this.trace.note(`region ${id} gets the order ${order.type}`);
    return (await this.cluster.run(this.scheduler.core.orderOperator(id, order))).operator.id;
  }

  /** Waits until an operator has ended, for a minute at most. */
  async endOf(operatorId: number): Promise<OperatorRecord> {
    const find = () => this.scheduler.core.getOperatorById(operatorId) as OperatorRecord;
    await this.expect(`operator ${operatorId} ends`, () => find().endedAtMs !== undefined);
    return find();
  }

  /** Gives an order that has to be done within a minute. */
  async carryOut(key: string, order: RegionOrder): Promise<void> {
    const { reason, status } = await this.endOf(await this.order(key, order));
    if (status !== schedulerpb.OperatorStatus.SUCCESS) throw new ViolationError(`${order.type} failed: ${reason}`);
  }

  /** Waits until something holds, for a minute at most. */
  async expect(what: string, holds: () => boolean, everyMs = 100): Promise<void> {
    const deadlineMs = this.cluster.world.nowMs + restWithinMs;
    while (!holds()) {
      if (this.cluster.world.nowMs > deadlineMs) throw new ViolationError(`not within a minute: ${what}`);
      await this.cluster.sleep(everyMs);
    }
    this.trace.note(what);
  }

  /** Requires that the cluster is whole and at rest within a minute, and closes it. */
  async finish(): Promise<void> {
    const { cluster, scheduler } = this;
    this.trace.note('the faults end');
    await awaitNoUnrest(cluster, cluster.world.nowMs + restWithinMs, () => {
      const flaw = this.#flaw;
      return flaw === undefined ? unrestUnder(cluster, scheduler) : [flaw];
    });
    await this.#client?.close();
    await cluster.close();
  }

  get #flaw(): string | undefined {
    return findFlaw(this.cluster, this.scheduler, this.#replicas);
  }
}
