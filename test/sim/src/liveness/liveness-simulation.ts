// The other profiles heal every fault before they ask for progress, which would hide a cluster that serves only when all is well. Here the
// faults freeze as they are, and a majority has to serve beside them. The idea is that of TigerBeetle's liveness mode. Then those faults
// end, and a disk hangs or is slow.

import { createCoordinationMachine } from '@flotilla/coordination';
import { defaultRaftStoreConfig } from '@flotilla/raftstore';
import type { Random } from '@flotilla/runtime';
import {
  describeVerdict,
  isPassed,
  RaftMessageChecker,
  TestCluster,
  type TestClusterOptions,
  type TestNode,
} from '@flotilla/test-harness';
import { EventTrace } from '../event-trace.ts';
import type { SimulationOutcome } from '../simulation.ts';
import { describeFailure, ViolationError } from '../violation-error.ts';
import { tryDisks } from './disk-trial.ts';
import { addressOf, Mesh, MeshHost } from './mesh.ts';
import { overMesh } from './mesh-channels.ts';
import { pauseMs, SteadyCallers } from './steady-callers.ts';

/** The default timing. */
const config = {
  ...defaultRaftStoreConfig,
  regionHeartbeatIntervalMs: 300,
  allowBlankSecondVoter: true,
};
/** The promise for a single fault. A call that began before the fault does not count, so its caller's pause is added. */
const servedAfterOneFaultMs = 3_000 + pauseMs;
/** Every kind of call has to succeed within this time after the freeze, although several faults and slow nodes may add up. */
const servedWithinMs = 15_000;
/** And each has to succeed again within this time after all were served. */
const servedAgainWithinMs = 10_000;
const client = 'client:1';
/** A slow node runs once in so many milliseconds at most. */
const longestSliceMs = 250;

/** The options of a cluster that serves every kind of call. */
export function livenessOptions(): TestClusterOptions {
  return { config, machines: [createCoordinationMachine()], syncMs: { min: 0.1, max: 4 }, sweepsExpiredKeys: true };
}

/** Lets a client reach one follower only, and then stops the leader behind that relay. The cluster has to serve again. */
export function playLoneRelay(cluster: TestCluster, trace: EventTrace): Promise<void> {
  return new LivenessSimulation(cluster, trace).playLoneRelay();
}

/** Plays one seed of the profile `liveness`. A violation becomes part of the outcome; the promise does not reject. */
export async function simulateLiveness(seed: number): Promise<SimulationOutcome> {
  const cluster = new TestCluster({ ...livenessOptions(), seed });
  const trace = new EventTrace(() => cluster.world.nowMs);
  const simulation = new LivenessSimulation(cluster, trace);
  const message = await simulation.play().then(() => undefined, describeFailure);
  return {
    seed,
    traceHash: trace.hash,
    virtualMs: cluster.world.nowMs,
    operations: simulation.callers?.successes ?? 0,
    regions: cluster.scheduler.isBootstrapped() ? cluster.scheduler.regions().length : 0,
    failure: message === undefined ? undefined : { message, tail: trace.tail() },
    history: undefined,
    elleHistory: undefined,
  };
}

class LivenessSimulation {
  callers: SteadyCallers | undefined;
  readonly #cluster: TestCluster;
  readonly #trace: EventTrace;
  readonly #random: Random;
  readonly #mesh = new Mesh();
  readonly #messages = new RaftMessageChecker();
  readonly #slices = new Map<TestNode, { cancel(): void }>();

  constructor(cluster: TestCluster, trace: EventTrace) {
    this.#cluster = cluster;
    this.#trace = trace;
    this.#random = cluster.world.random.fork('liveness');
  }

  async play(): Promise<void> {
    const cluster = this.#cluster;
    await cluster.grow(this.#random.fraction() < 0.7 ? 3 : 5);
    const hosts = this.#connect();
    const callers = this.callers as SteadyCallers;
    const waitAWhile = () =>
      cluster.run(Promise.race([cluster.clock.timers.sleep(this.#random.integer(0, 1_500)), callers.ended]));
    await this.#awaitService(servedWithinMs, 'before any fault');
    for (let fault = 0, faults = this.#random.integer(1, 7); fault < faults; fault += 1) {
      await waitAWhile();
      this.#makeFault();
      const isTimed = fault === 0 && this.#slices.size === 0 && this.#random.fraction() < 0.5;
      if (isTimed) await this.#awaitService(servedAfterOneFaultMs, 'after one fault');
    }
    await waitAWhile();
    this.#freeze();
    await this.#awaitService(servedWithinMs, 'after the faults froze');
    await this.#awaitService(servedAgainWithinMs, 'again');
    await this.#heal();
    await tryDisks({
      cluster,
      trace: this.#trace,
      random: this.#random,
      awaitService: (limitMs, when) => this.#awaitService(limitMs, when),
    });
    if (!isPassed(this.#messages.verdict())) throw new ViolationError(describeVerdict(this.#messages.verdict()));
    const failed = cluster.nodes.find(({ fatal }) => fatal !== undefined);
    if (failed !== undefined) throw new ViolationError(`${failed.name} stopped: ${failed.fatal?.message}`);
    await this.#disconnect(hosts);
    await cluster.close();
  }

  async playLoneRelay(): Promise<void> {
    const cluster = this.#cluster;
    await cluster.grow(3);
    const hosts = this.#connect();
    const leader = await cluster.awaitLeader();
    const relay = cluster.nodes.filter((node) => node !== leader)[this.#random.integer(0, 2)];
    for (const node of cluster.nodes) this.#mesh.set(client, addressOf(node.storeId), node === relay);
    await this.#awaitService(servedWithinMs, 'through the relay');
    await cluster.sleep(this.#random.integer(0, 1_500));
    this.#setStopped(leader, true);
    await this.#awaitService(servedWithinMs, 'after the leader behind the relay stood still');
    await this.#heal();
    await this.#disconnect(hosts);
  }

  async #disconnect(hosts: readonly MeshHost[]): Promise<void> {
    await this.#cluster.run((this.callers as SteadyCallers).close(), 600_000);
    for (const { links } of hosts) links.close();
  }

  /** Puts the stores and a client into the mesh. */
  #connect(): MeshHost[] {
    const cluster = this.#cluster;
    const addresses = cluster.nodes.map(({ storeId }) => addressOf(storeId));
    const hostOf = ({ runtime, storeId }: TestNode) => new MeshHost(this.#mesh, addressOf(storeId), addresses, runtime);
    const hosts = new Map(cluster.nodes.map((node) => [node.storeId, hostOf(node)]));
    cluster.network.filter = (message, from) => {
      this.#messages.note(message);
      const [host, to] = [hosts.get(from) as MeshHost, message.toPeer?.storeId ?? 0];
      const socket = host.connect(addressOf(to), () => cluster.nodeOf(from)?.store?.suspect(to));
      if (socket === undefined) return false;
      socket.bytesWritten += 1;
      return host.carries(addressOf(to), socket);
    };
    const runtime = cluster.world.createRuntime('client');
    const own = new MeshHost(this.#mesh, client, addresses, runtime);
    const { channels, schedulerClient } = cluster.transactionClientOptions('client', {
      runtime,
      through: (inner) => overMesh(inner, own, runtime),
    });
    this.callers = new SteadyCallers({ channels, runtime, schedulerClient });
    return [...hosts.values(), own];
  }

  #makeFault(): void {
    const { nodes } = this.#cluster;
    const random = this.#random;
    const regions = this.#cluster.scheduler.regions();
    // Faults of a leader are the ones that callers notice.
    const leader = this.#cluster.leader(regions[random.integer(0, regions.length)]?.region.id);
    const node = (random.fraction() < 0.6 ? leader : undefined) ?? (nodes[random.integer(0, nodes.length)] as TestNode);
    const address = addressOf(node.storeId);
    const others = nodes.filter((other) => other !== node).map(({ storeId }) => addressOf(storeId));
    const other = others[random.integer(0, others.length)] as string;
    const set = (peers: readonly string[], isOpen: boolean, isBothWays = true): void => {
      for (const peer of peers) this.#mesh.set(peer, address, isOpen);
      for (const peer of isBothWays ? peers : []) this.#mesh.set(address, peer, isOpen);
    };
    const faults: Record<string, () => void> = {
      [`loses its link to ${other}`]: () => set([other], false),
      'loses its link to the client': () => set([client], false),
      'is reached by the client alone': () => set(others, false),
      'is isolated': () => set([...others, client], false),
      'takes no connections': () => set([...others, client], false, false),
      'makes no connections': () => {
        for (const peer of others) this.#mesh.set(address, peer, false);
      },
      'is stopped': () => this.#setStopped(node, true),
      'is slow': () => this.#slowDown(node),
      'has all its links again': () => set([...others, client], true),
    };
    const [name, make] = Object.entries(faults)[random.integer(0, Object.keys(faults).length)] as [string, () => void];
    this.#trace.note(`${address} ${name}`);
    make();
  }

  #setStopped(node: TestNode, isStopped: boolean): void {
    if (isStopped) this.#mesh.stopped.add(addressOf(node.storeId));
    else this.#mesh.stopped.delete(addressOf(node.storeId));
    this.#run(node, true);
  }

  #run(node: TestNode, hasTurn: boolean): void {
    if (hasTurn && !this.#mesh.stopped.has(addressOf(node.storeId))) this.#cluster.resume(node);
    else this.#cluster.pause(node);
  }

  /** A slow processor: the node runs for a moment, and then waits for its next turn. */
  #slowDown(node: TestNode): void {
    const { timers } = this.#cluster.clock;
    const turn = (isRunning: boolean): void => {
      this.#run(node, isRunning);
      const lengthMs = isRunning ? 10 : this.#random.integer(1, longestSliceMs);
      this.#slices.set(
        node,
        timers.after(lengthMs, () => turn(!isRunning)),
      );
    };
    this.#mesh.slow.set(addressOf(node.storeId), longestSliceMs);
    if (!this.#slices.has(node)) turn(false);
  }

  /**
   * Chooses a hub, and a majority that runs and has links to the hub. All other faults stay, and of the majority the client reaches the hub alone. A connection
   * is relayed once only, so a node that the hub does not reach must not lead: it takes no node's connections from now on.
   */
  #freeze(): void {
    const mesh = this.#mesh;
    const ranked = this.#cluster.nodes.map((node) => ({ node, rank: this.#random.fraction() }));
    const nodes = ranked.sort((one, other) => one.rank - other.rank).map(({ node }) => node);
    const addresses = nodes.map(({ storeId }) => addressOf(storeId));
    const hub = addresses[0] as string;
    for (const [at, node] of nodes.entries()) {
      const address = addresses[at] as string;
      if (2 * at < nodes.length) {
        mesh.set(client, address, address === hub);
        this.#setStopped(node, false);
        mesh.set(hub, address, true);
        mesh.set(address, hub, true);
      } else if (!mesh.isOpen(hub, address)) for (const from of addresses) mesh.set(from, address, false);
    }
    this.#trace.note(
      `the faults freeze; the client reaches ${hub}, of ${addresses.slice(0, (nodes.length + 1) / 2).join(', ')}`,
    );
  }

  /** Ends all faults, and waits until every replica has caught up. */
  async #heal(): Promise<void> {
    const cluster = this.#cluster;
    for (const timer of this.#slices.values()) timer.cancel();
    this.#mesh.heal();
    for (const node of cluster.nodes) cluster.resume(node);
    this.#trace.note('all faults end');
    await this.#awaitService(servedWithinMs, 'after all faults');
    const statuses = () => cluster.nodes.flatMap(({ store }) => store?.status() ?? []);
    const commits = statuses().map(({ commitIndex, region }) => ({ commitIndex, regionId: region?.id }));
    const hasCaughtUp = (): boolean =>
      statuses().every(
        ({ appliedIndex, leader, region }) =>
          leader !== undefined &&
          commits.every(({ commitIndex, regionId }) => regionId !== region?.id || commitIndex <= appliedIndex),
      );
    await cluster.poll('every replica catches up', hasCaughtUp, servedWithinMs, 100);
  }

  /** Waits until a call of every kind that began from now on has succeeded. */
  async #awaitService(limitMs: number, when: string): Promise<void> {
    const { clock, world } = this.#cluster;
    const callers = this.callers as SteadyCallers;
    const fromMs = world.nowMs;
    for (;;) {
      const [kind] = [...callers.servedAtMs].find(([, atMs]) => atMs < fromMs) ?? [];
      if (kind === undefined) break;
      if (world.nowMs > fromMs + limitMs) {
        const reason = callers.failures.get(kind) ?? 'its call still waits';
        throw new ViolationError(`liveness: ${kind} was not served within ${limitMs} ms ${when}: ${reason}`);
      }
      await this.#cluster.run(Promise.race([clock.timers.sleep(100), callers.ended]));
    }
    this.#trace.note(`every kind was served ${when}, after ${Math.round(world.nowMs - fromMs)} ms`);
  }
}
