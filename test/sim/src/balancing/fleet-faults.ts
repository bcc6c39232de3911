import { metapb } from '@flotilla/protocol';
import type { Random } from '@flotilla/runtime';
import { isSchedulerError } from '@flotilla/scheduler-client';
import { canLose, pass, randomNode, startNode, storedPeers, type TestNode } from '@flotilla/test-harness';
import { cutOff } from '../cut-off.ts';
import type { FaultContext } from '../fault-context.ts';
import { replicas } from './balancing-plan.ts';
import type { SchedulerProcess } from './scheduler-process.ts';

const mostStores = 6;

/** The faults that only a real scheduler can answer: stores join, are lost, removed or cut off, and the scheduler itself fails. */
export class FleetFaults {
  readonly #context: FaultContext;
  readonly #scheduler: SchedulerProcess;
  readonly #random: Random;
  /** The nodes whose removal the scheduler may have accepted. */
  readonly #leaving = new Set<TestNode>();
  readonly #lostStoreIds = new Set<number>();

  constructor(context: FaultContext, scheduler: SchedulerProcess) {
    this.#context = context;
    this.#scheduler = scheduler;
    this.#random = context.cluster.world.random.fork('fleet faults');
  }

  /** Injects faults until the busy phase is over. The scheduler runs and can be reached afterwards. */
  async disturb(): Promise<void> {
    await Promise.all([this.#repeat(() => this.#changeFleet()), this.#repeat(() => this.#harmScheduler())]);
    this.#scheduler.lossRate = 0;
  }

  /** Switches off the stores that the scheduler has emptied and buried, as an administrator does. */
  retireBuried(): void {
    const { losses, opening } = this.#context;
    for (const node of this.#leaving) {
      if (losses.isLost(node) || !this.#isBuried(node)) continue;
      // A store that is being opened is switched off between two attempts.
      if (!opening.has(node) || node.run.isOver) this.#abandon(node);
    }
  }

  /** A buried store that hears of it first stops by itself, and the scheduler may have crashed since. */
  #isBuried({ fatal, storeId }: TestNode): boolean {
    if (!this.#scheduler.isRunning) return fatal?.message.includes('was removed from the cluster') === true;
    return this.#scheduler.core.getStore(storeId)?.store.state === metapb.StoreState.Tombstone;
  }

  async #repeat(fault: () => Promise<void>): Promise<void> {
    for (;;) {
      await pass(this.#context, this.#random.integer(500, 8_000));
      if (this.#context.isOver()) return;
      await fault();
    }
  }

  async #changeFleet(): Promise<void> {
    const { cluster } = this.#context;
    const staying = cluster.nodes.filter((node) => !this.#leaving.has(node)).length;
    const dice = this.#random.fraction();
    if (staying <= replicas || (dice < 0.2 && cluster.nodes.length < mostStores)) {
      const newcomer = cluster.createNode();
      // A start opens the engines anew, so the node has to let go of its disks first.
      cluster.crash(newcomer);
      return startNode(this.#context, newcomer);
    }
    const node = randomNode(this.#context, this.#random);
    if (node === undefined) return;
    if (dice < 0.5) return this.#isolate(node);
    if (dice < 0.7) return this.#remove(node);
    if (this.#areLossesMended() && canLose(cluster, node)) this.#abandon(node);
  }

  #areLossesMended(): boolean {
    const members = this.#context.cluster.nodes.flatMap(storedPeers).flatMap(({ region }) => region.peers);
    return !members.some(({ storeId }) => this.#lostStoreIds.has(storeId));
  }

  #abandon(node: TestNode): void {
    this.#lostStoreIds.add(node.storeId);
    this.#context.losses.abandon(node);
  }

  /** Cuts a store off from the other stores and the scheduler, at times for so long that its replicas are replaced. */
  async #isolate({ name, runtime, storeId }: TestNode): Promise<void> {
    const { cluster, trace } = this.#context;
    trace.note(`${name} is cut off`);
    cutOff(cluster, { storeId });
    this.#scheduler.cutOff.add(runtime);
    await pass(this.#context, this.#random.integer(1_000, 12_000));
    trace.note('the network heals');
    this.#scheduler.cutOff.delete(runtime);
    cluster.network.heal();
  }

  async #remove(node: TestNode): Promise<void> {
    if (!this.#scheduler.isRunning) return;
    this.#context.trace.note(`${node.name}, store ${node.storeId}, is to be removed`);
    this.#leaving.add(node);
    try {
      await this.#scheduler.call((core) => core.removeStore(node.storeId));
    } catch (error) {
      if (!isSchedulerError(error, 'unavailable') && !isSchedulerError(error, 'impossible')) throw error;
    }
  }

  async #harmScheduler(): Promise<void> {
    const { trace } = this.#context;
    const scheduler = this.#scheduler;
    if (this.#random.fraction() < 0.6) {
      scheduler.lossRate = Math.max(0, this.#random.fraction() * 0.6 - 0.3);
      trace.note(`the links of the scheduler lose ${scheduler.lossRate.toFixed(2)}`);
      return;
    }
    // The crash waits a while for an operator that it can interrupt.
    for (let waits = 0; waits < 100 && scheduler.core.placement.operators.unended().length === 0; waits += 1) {
      await pass(this.#context, 25);
    }
    trace.note('the scheduler crashes');
    scheduler.crash();
    await pass(this.#context, this.#random.integer(1, 2_500));
    await scheduler.start();
    trace.note('the scheduler is back');
  }
}
