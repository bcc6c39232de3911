import { poll, type Random, retryPolicies, type SimulatedRuntime } from '@flotilla/runtime';
import {
  type ClientNemesis,
  calmNetwork,
  calmStores,
  cancelOrders,
  clientFaults,
  clusterFaults,
  type Fault,
  repeatFault,
  type TestCluster,
} from '@flotilla/test-harness';

/** A kind of fault that `simulate` can inject. */
export type FaultName =
  'crash' | 'partition' | 'pause' | 'loss' | 'powerCut' | 'restart' | 'disk' | 'clock' | 'scheduler';

const faultsByName: Readonly<Record<FaultName, readonly Fault<ClientNemesis>[]>> = {
  crash: [clusterFaults.crashes, clientFaults.crashes],
  partition: [clusterFaults.partitions, clientFaults.partitions],
  pause: [clusterFaults.pauses, clientFaults.pauses],
  loss: [clusterFaults.loss, clusterFaults.clientLoss],
  powerCut: [clusterFaults.powerCuts],
  restart: [clusterFaults.stops],
  disk: [clusterFaults.diskFailures],
  clock: [clusterFaults.clockJumps, clientFaults.clockJumps],
  scheduler: [clusterFaults.schedulerOutages],
};

/** All values of the option `faults`. */
export const faultNames = Object.keys(faultsByName) as readonly FaultName[];

/** The faults of one run, which come in periods. A period ends with the cluster's recovery. */
export class Faults {
  readonly #nemesis: Omit<ClientNemesis, 'isOver'>;
  readonly #names: readonly FaultName[];
  readonly #onError: (error: unknown) => void;
  readonly #underWay = new Set<Promise<void>>();
  /** The present period. */
  #period: object | undefined;
  #periods = 0;
  #healing: Promise<void> | undefined;

  /** `onError` hears of a store that does not start again. */
  constructor(nemesis: Omit<ClientNemesis, 'isOver'>, names: readonly FaultName[], onError: (error: unknown) => void) {
    this.#nemesis = nemesis;
    this.#names = names;
    this.#onError = onError;
  }

  /** Begins a period, unless one lasts. @throws {TypeError} while the cluster heals. */
  begin(): void {
    if (this.#healing !== undefined) throw new TypeError('disturb: the cluster is still healing; await heal() first');
    if (this.#period !== undefined) return;
    const period = {};
    const nemesis = { ...this.#nemesis, isOver: () => this.#period !== period };
    this.#period = period;
    this.#periods += 1;
    for (const name of this.#names) {
      for (const [at, fault] of faultsByName[name].entries()) {
        const random = nemesis.cluster.world.random.fork(`${name} ${at} in period ${this.#periods}`);
        this.#inject(this.#tracked(fault), nemesis, random).catch(this.#onError);
      }
    }
  }

  /** Ends the period. Resolves when all stores run and agree on the leaders. */
  heal(): Promise<void> {
    this.#period = undefined;
    this.#healing ??= this.#recover().finally(() => {
      this.#healing = undefined;
    });
    return this.#healing;
  }

  /** The first fault comes after 3 ms to 3 s, so that a short program meets some too. */
  async #inject(fault: Fault<ClientNemesis>, nemesis: ClientNemesis, random: Random): Promise<void> {
    await nemesis.cluster.clock.timers.sleep(3 * 1_000 ** random.fraction());
    if (!nemesis.isOver()) await fault(nemesis, random);
    // Longer faults and more kinds leave longer gaps, so that the cluster serves most of the time.
    const gapMs = (2_000 + random.fraction() * 4_000) * nemesis.plan.timeScale * this.#names.length;
    await repeatFault(fault, nemesis, random, gapMs);
  }

  #tracked(fault: Fault<ClientNemesis>): Fault<ClientNemesis> {
    return async (nemesis, random) => {
      const injecting = Promise.resolve(fault(nemesis, random));
      this.#underWay.add(injecting);
      await injecting.finally(() => this.#underWay.delete(injecting));
    };
  }

  async #recover(): Promise<void> {
    const { clients, cluster, trace } = this.#nemesis;
    trace.note('the faults end');
    calmNetwork(cluster);
    await Promise.all(this.#underWay);
    cancelOrders(cluster);
    await calmStores({ ...this.#nemesis, isOver: () => true });
    for (const { runtime } of [...cluster.nodes, ...clients]) setRight(runtime, cluster);
    await poll(cluster.clock, { policy: retryPolicies.change }, () => hasLeaders(cluster));
    trace.note('the cluster has recovered');
  }
}

function setRight({ clock }: SimulatedRuntime, cluster: TestCluster): void {
  clock.driftWall(0);
  clock.jumpWall(cluster.clock.clock.wallMs() - clock.wallMs());
}

/** Whether all replicas follow the leaders that the scheduler knows. */
function hasLeaders(cluster: TestCluster): boolean {
  return cluster.scheduler
    .regions()
    .every(({ leader, region }) =>
      cluster.nodes.every((node) => cluster.statusOf(node, region.id)?.leader?.id === leader.id),
    );
}
