import { flotillapb, metapb } from '@flotilla/protocol';
import { defaultRaftStoreConfig, type RaftStoreConfig } from '@flotilla/raftstore';
import type { KeyRange } from '@flotilla/region';
import type { SimulatedRuntime } from '@flotilla/runtime';
import type { SchedulerCore } from '@flotilla/scheduler';
import { isSchedulerError, judgeTolerance, type Tolerance } from '@flotilla/scheduler-client';
import { slowDisks } from '@flotilla/test-harness';
import { timestampOf } from '@flotilla/transaction';
import { SchedulerConnection } from '../balancing/scheduler-connection.ts';
import { DrawnCluster } from '../limits.ts';
import { connectCoordination } from '../turnover/long-lived-client.ts';
import { ViolationError } from '../violation-error.ts';
import type { ClusterLook, LifeClient, LifeDriver, SickeningDriver, SickFiles } from './life-driver.ts';
import { ReplicatedScheduler } from './replicated-scheduler.ts';
import { type NodeWorld, SimulatedNode } from './simulated-node.ts';
import { gatherRemains, type SimulatedRemains, succeed } from './simulated-remains.ts';

/** Regions split at about ten of the client's keys. Elections take as long as by default, with fewer ticks. */
const config: RaftStoreConfig = {
  ...defaultRaftStoreConfig,
  tickIntervalMs: 200,
  electionTicks: 5,
  heartbeatTicks: 2,
  regionHeartbeatIntervalMs: 2_000,
  storeHeartbeatIntervalMs: 2_000,
  splitCheckIntervalMs: 2_000,
  diskCheckIntervalMs: 60_000,
  consistencyCheckIntervalMs: 0,
  regionMaxBytes: 2_000,
  regionSplitBytes: 1_200,
};

const startLimitMs = 240_000;

/** Real stores and real members of the scheduler in virtual time. Its calls settle while the cluster's world is run. */
export class SimulatedDriver implements LifeDriver, SickeningDriver, NodeWorld {
  readonly cluster: DrawnCluster;
  readonly scheduler = new ReplicatedScheduler();
  readonly #nodes = new Map<number, SimulatedNode>();
  readonly #moved = new Set<number>();
  #backup: SimulatedRemains | undefined;
  #commands = 0;

  constructor(seed: number) {
    this.cluster = new DrawnCluster({
      seed,
      config,
      coordinates: true,
      syncMs: { min: 0.1, max: 4 },
      connectScheduler: (runtime) => new SchedulerConnection(this.scheduler, runtime, () => {}),
    });
  }

  nodeAt(address: string): SimulatedNode | undefined {
    return this.#nodes.get([...this.#nodes.keys()].find((place) => this.#addressOf(place) === address) ?? -1);
  }

  sleep(ms: number): Promise<void> {
    return this.cluster.clock.timers.sleep(ms);
  }

  nowMs(): number {
    return this.cluster.world.nowMs;
  }

  async connect(): Promise<LifeClient> {
    const { scheduler } = this;
    const plain = this.cluster.createClient('plain', { keyPrefix: 'r' });
    const transactions = this.cluster.createTransactionClient('transactions');
    const coordination = connectCoordination(this.cluster, 'coordination');
    return {
      async put(space, key, value) {
        if (space === 'plain') return plain.put(key, value).then(() => undefined);
        if (space === 'coordination')
          return (await coordination.put({ key: Buffer.from(key), value: Buffer.from(value) })).revision;
        await transactions.transaction(async (tx) => tx.put(key, value));
        const { logical, physical } = await scheduler.call(({ timestamps }) => timestamps.allocate(1));
        return timestampOf(physical, logical);
      },
      async get(space, key) {
        if (space === 'plain') return plain.get(key);
        const value =
          space === 'coordination'
            ? (await coordination.range({ key: Buffer.from(key) })).kvs[0]?.value
            : await transactions.transaction((tx) => tx.get(key));
        return value && Buffer.from(value).toString();
      },
    };
  }

  async start(starting: readonly number[], join: readonly number[]): Promise<void> {
    const all = Promise.all(starting.map((place) => this.#start(place, join)));
    const served = await Promise.race([all, this.sleep(startLimitMs)]);
    if (served?.every(Boolean) !== true) throw new ViolationError(`not all of the nodes ${starting} have started`);
  }

  async stop(stopping: readonly number[], how: 'gently' | 'kill'): Promise<void> {
    const stopOne = async (node: SimulatedNode): Promise<void> => {
      if (how === 'gently') await node.handOver();
      node.stop(how);
    };
    await Promise.all(stopping.flatMap((place) => this.#nodes.get(place) ?? []).map(stopOne));
  }

  async wipe(place: number): Promise<void> {
    const node = this.#nodes.get(place);
    if (node !== undefined) this.cluster.lose(node.store);
    this.#nodes.delete(place);
  }

  /** Gives a node labels, as in `zone=north,host=db1`, from its next start on. */
  label(place: number, labels: string): void {
    this.#nodeOf(place).store.labels = labels;
  }

  move(place: number): void {
    if (!this.#moved.delete(place)) this.#moved.add(place);
  }

  schedulerPlace(): number | undefined {
    return [...this.#nodes].find(([, node]) => node.leadsScheduler)?.[0];
  }

  /** The regions that no running store leads. */
  leaderlessRegions(): number[] {
    const ids = this.scheduler.regions().map(({ region }) => region.id);
    return ids.filter((id) => this.cluster.leader(id) === undefined);
  }

  slowDisk(place: number, files: SickFiles, ms: number): () => void {
    const { memberDisk, store } = this.#nodeOf(place);
    const ofStore = [store.raftDisk, store.kvDisk];
    const disks = { all: [...ofStore, memberDisk], store: ofStore, member: [memberDisk] };
    return slowDisks(disks[files], { ms }, this.cluster.clock.timers);
  }

  async look(): Promise<ClusterLook> {
    for (const { fatal, name } of this.cluster.nodes) {
      if (fatal !== undefined && fatal.code !== 'storeRemoved')
        throw new ViolationError(`${name} stopped: ${fatal.message}: ${(fatal.cause as Error | undefined)?.stack}`);
    }
    const present = await this.#ask(async (core) =>
      core.getAllStores().filter(({ store }) => store.state !== metapb.StoreState.Tombstone),
    );
    const placeOf = (storeId: number): number | undefined =>
      [...this.#nodes].find(([, node]) => node.isRunning && node.store.storeId === storeId)?.[0];
    const isInOrder = (regionId: number, { role, storeId }: metapb.Peer): boolean => {
      const node = this.cluster.nodeOf(storeId);
      return role === metapb.PeerRole.Voter && node !== undefined && !!this.cluster.statusOf(node, regionId)?.leader;
    };
    return {
      stores: present.map(({ store: { id } }) => ({ id, place: placeOf(id) })),
      regions: this.scheduler
        .regions()
        .map(({ region: { id, peers } }) => peers.map((peer) => (isInOrder(id, peer) ? peer.storeId : undefined))),
      members: this.scheduler.leader.describeMembers().map(({ isAlive, isVoter }) => ({ isAlive, isVoter })),
      tolerates: this.#judge(this.scheduler.core).tolerates,
    };
  }

  async tolerates(): Promise<number> {
    return (await this.tolerance()).tolerates;
  }

  /** The losses of nodes, hosts and zones that the cluster says it survives now. */
  tolerance(): Promise<Tolerance> {
    return this.#ask(async (core) => this.#judge(core));
  }

  removeStore(storeId: number): Promise<string | undefined> {
    return this.#order((core) => core.retireStore(storeId));
  }

  setMaxReplicas(maxReplicas: number): Promise<string | undefined> {
    return this.#order((core) => core.control.changeSettings({ maxReplicas }));
  }

  async recover(survivors: readonly number[]): Promise<readonly KeyRange[]> {
    const remains = await this.#gather(survivors);
    await this.#succeed(survivors[0]!, remains, true);
    return remains.ranges.filter(({ doubt }) => doubt !== undefined);
  }

  async startGivenUp(place: number, join: readonly number[]): Promise<void> {
    if (await this.#start(place, join)) throw new ViolationError(`node ${place} was given up, and serves`);
  }

  /** The cut of a running cluster is read over gRPC, so the backup here is that of stopped nodes. */
  async backUp(running: readonly number[]): Promise<void> {
    await this.stop(running, 'gently');
    this.#backup = await this.#gather(running);
    await this.start(running, running);
  }

  async restore(starting: readonly number[]): Promise<void> {
    await this.#succeed(starting[0]!, this.#backup!, false);
    await this.start(starting, starting);
  }

  /** The product's figure, from what the leader and the running stores would answer now. */
  #judge(core: SchedulerCore): Tolerance {
    const stores = core.getAllStores().map(({ store }) => {
      const running = this.cluster.nodeOf(store.id)?.store;
      const told = running && { regions: [...running.status()], diskTrouble: running.diskTrouble?.() };
      return { store, status: told && flotillapb.StoreStatusResponse.create(told) };
    });
    const members = this.scheduler.leader.describeMembers();
    return judgeTolerance({ stores, members, maxReplicas: core.control.settings.maxReplicas });
  }

  #gather(stopped: readonly number[]): Promise<SimulatedRemains> {
    return gatherRemains(
      stopped.map((place) => this.#nodes.get(place)!),
      this.#command(),
    );
  }

  async #succeed(place: number, remains: SimulatedRemains, isGivenUp: boolean): Promise<void> {
    await this.wipe(place);
    await succeed(this.#nodeOf(place), remains, isGivenUp, this.#command());
  }

  #command(): SimulatedRuntime {
    this.#commands += 1;
    return this.cluster.world.createRuntime(`command ${this.#commands}`);
  }

  #start(place: number, join: readonly number[]): Promise<boolean> {
    return this.#nodeOf(place).start(
      this.#addressOf(place),
      join.map((each) => this.#addressOf(each)),
    );
  }

  #nodeOf(place: number): SimulatedNode {
    if (!this.#nodes.has(place)) this.#nodes.set(place, new SimulatedNode(this));
    return this.#nodes.get(place)!;
  }

  #addressOf(place: number): string {
    return `${this.#moved.has(place) ? 'b' : 'a'}${place}:1`;
  }

  #order(give: (core: SchedulerCore) => Promise<unknown>): Promise<string | undefined> {
    return this.#ask(give).then(
      () => undefined,
      (error: unknown) => {
        if (!isSchedulerError(error, 'impossible')) throw error;
        return error.message;
      },
    );
  }

  /** Asks as the command does, which waits ten seconds for a leader. */
  async #ask<T>(ask: (core: SchedulerCore) => Promise<T>): Promise<T> {
    for (let attempt = 1; ; attempt += 1) {
      try {
        return await this.scheduler.call(ask);
      } catch (error) {
        if (attempt === 50 || !isSchedulerError(error, 'unavailable')) throw error;
        await this.sleep(200);
      }
    }
  }
}
