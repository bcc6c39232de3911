import { eraftpb, type metapb } from '@flotilla/protocol';
import { collectionPrefix } from '@flotilla/region';
import type { Random, SimulatedRuntime, Timers } from '@flotilla/runtime';
import type { TestCluster } from '@flotilla/test-harness';
import { clusterKeyOf, type TransactionClient } from '@flotilla/transaction';
import { oneOf } from '../draws.ts';
import type { RestartingOracle } from '../queues/restarting-oracle.ts';
import type { Client } from './caller.ts';
import type { Blockade } from './everything-plan.ts';
import type { Stage } from './workload.ts';
import type { WallClocks } from './wrong-clocks.ts';

/** The lifetime of the clients' locks. */
export const lockTtlMs = 1_000;

/** A simulated cluster as the stage of a workload. */
export class SimulatedStage implements Stage, WallClocks {
  readonly timers: Timers;
  readonly crowd: number;
  readonly warmUpMs = 200;
  readonly recoveryMs = 15_000;
  readonly clients: TransactionClient<Uint8Array>[] = [];
  /** The real oracle, in the seeds that have it. */
  oracle: RestartingOracle | undefined;
  readonly #cluster: TestCluster;
  readonly #random: Random;
  readonly #runtimes = new Map<string, SimulatedRuntime>();
  readonly #callsAtOnce: number | undefined;
  /** Whether the scheduler's clock is the only wrong one. Otherwise all clocks are, as on one machine. */
  readonly #isOracleAlone: boolean;
  #isCutOff: (regionId: number) => boolean = () => false;
  #laggard: metapb.Peer | undefined;

  constructor(cluster: TestCluster, blockade: Blockade | undefined) {
    this.#cluster = cluster;
    this.#random = cluster.world.random.fork('stage');
    this.timers = cluster.clock.timers;
    this.#isOracleAlone = this.#random.fraction() < 0.5;
    // A small limit makes a small crowd as hard to pass as a large one, and is far cheaper.
    const isLarge = this.#random.fraction() < 0.04;
    this.crowd = isLarge ? 600 : 30;
    this.#callsAtOnce = blockade === undefined || isLarge ? undefined : oneOf(this.#random, [2, 4, 8]);
    const { filter } = cluster.network;
    cluster.network.filter = (message, from) => {
      const isAppend = message.message?.msgType === eraftpb.MessageType.MsgAppend;
      const isLost = this.#isCutOff(message.regionId) || (isAppend && message.toPeer?.id === this.#laggard?.id);
      return !isLost && filter(message, from);
    };
  }

  nowMs(): number {
    return this.#cluster.world.nowMs;
  }

  async connect(name: string): Promise<Client> {
    const runtime = this.#cluster.world.createRuntime(name);
    const random = this.#random.fork(name);
    const config = {
      timeoutMs: 3_000,
      requestTimeoutMs: 2_000,
      lockTtlMs,
      scanPagePairs: oneOf(random, [2, 1_024]),
      leaderTimestamps: random.fraction() < 0.9,
    };
    const routing = { retryMaxMs: 300, ...(this.#callsAtOnce !== undefined && { callsAtOnce: this.#callsAtOnce }) };
    const database = this.#cluster.createTransactionClient(name, { runtime, config, routing });
    this.#runtimes.set(name, runtime);
    this.clients.push(database);
    return { name, database };
  }

  /** Keeps a client's timers from running, as a closure does that computes. */
  async keepBusy({ name }: Client, forMs: number): Promise<void> {
    const runtime = this.#runtimes.get(name) as SimulatedRuntime;
    runtime.pause();
    await this.timers.sleep(forMs);
    runtime.resume();
  }

  block(what: Exclude<Blockade, 'lock'>): () => void {
    const { scheduler } = this.#cluster;
    const aside = scheduler.mustRegion(clusterKeyOf(collectionPrefix('aside'))).id;
    this.#isCutOff = (regionId) => what === 'majority' || (what === 'region' && regionId === aside);
    if (what !== 'region') scheduler.available = false;
    return () => {
      this.#isCutOff = () => false;
      if (what !== 'region') scheduler.available = true;
    };
  }

  /** For a while one follower gets no entries, although it hears its leader and gets watermarks. */
  async letReplicaLag(): Promise<void> {
    const followers = this.#cluster.scheduler
      .regions()
      .flatMap(({ leader, region }) => region.peers.filter(({ id }) => id !== leader?.id));
    this.#laggard = followers.length === 0 ? undefined : oneOf(this.#random, followers);
    await this.timers.sleep(this.#random.integer(300, 1_500));
    this.#laggard = undefined;
  }

  jump(byMs: number): void {
    for (const clock of this.#wrongClocks()) clock.jumpWall(byMs);
  }

  standStill(isStill: boolean): void {
    for (const clock of this.#wrongClocks()) clock.driftWall(isStill ? -999_999 : 0);
  }

  #wrongClocks(): SimulatedRuntime['clock'][] {
    const others = this.#isOracleAlone
      ? []
      : [...this.#runtimes.values(), ...this.#cluster.nodes.map(({ runtime }) => runtime)];
    return [this.oracle?.clock, ...others.map(({ clock }) => clock)].filter((clock) => clock !== undefined);
  }
}
