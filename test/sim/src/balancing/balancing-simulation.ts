import { type raft_serverpb, schedulerpb } from '@flotilla/protocol';
import type { RegionOperator } from '@flotilla/scheduler-client';
import {
  awaitEqualReplicas,
  ClusterObserver,
  calmNetwork,
  calmStores,
  checkFinalValues,
  checkRegister,
  describeVerdict,
  formatHistory,
  HistoryRecorder,
  isPassed,
  RaftMessageChecker,
  type TestCluster,
  type Verdict,
} from '@flotilla/test-harness';
import { createFaultContext } from '../create-fault-context.ts';
import { EventTrace } from '../event-trace.ts';
import type { FaultContext } from '../fault-context.ts';
import { disturb } from '../faults.ts';
import { DrawnCluster } from '../limits.ts';
import { describePlan } from '../plan.ts';
import type { SimulationOutcome } from '../simulation.ts';
import { describeFailure, ViolationError } from '../violation-error.ts';
import type { BalancingPlan } from './balancing-plan.ts';
import { readAsCrowd } from './crowd.ts';
import { FleetFaults } from './fleet-faults.ts';
import { PlacementWatch } from './placement-watch.ts';
import { awaitRest, checkLeftovers, findFlaw } from './rest.ts';
import { SchedulerConnection } from './scheduler-connection.ts';
import { SchedulerProcess } from './scheduler-process.ts';
import { TideClient } from './tide-client.ts';

/** No phase of a seed takes more virtual time than this. */
const phaseLimitMs = 14_400_000;
const lookEveryMs = 30_000;

/** How a seed of the profile `balancing` ended, and what happened to its regions. */
export interface BalancingOutcome extends SimulationOutcome {
  /** The number of regions that splits have made. */
  readonly splits: number;
  /** The operators that the scheduler has carried out to their end. */
  readonly finishedOperators: readonly RegionOperator[];
}

/** How a plan is played. */
export interface BalancingOptions {
  readonly keepsHistory?: boolean;
  /** Harms the cluster once the faults have ended, so that a test can show that the checks notice the harm. */
  readonly sabotage?: (cluster: TestCluster, scheduler: SchedulerProcess) => Promise<unknown>;
}

/** Plays real stores under the real scheduler. A violation becomes part of the outcome; the promise does not reject. */
export async function simulateBalancing(
  plan: BalancingPlan,
  options: BalancingOptions = {},
): Promise<BalancingOutcome> {
  const simulation = new BalancingSimulation(plan, options);
  try {
    await simulation.play();
    return simulation.outcome(undefined);
  } catch (error) {
    return simulation.outcome(describeFailure(error));
  }
}

class BalancingSimulation {
  readonly #plan: BalancingPlan;
  readonly #options: BalancingOptions;
  readonly #cluster: DrawnCluster;
  readonly #scheduler: SchedulerProcess;
  readonly #context: FaultContext;
  readonly #fleet: FleetFaults;
  readonly #history: HistoryRecorder;
  readonly #messages = new RaftMessageChecker();
  /** The watch begins once the first region has all its replicas. */
  #placement: PlacementWatch | undefined;
  #isBusy = true;

  constructor(plan: BalancingPlan, options: BalancingOptions) {
    this.#plan = plan;
    this.#options = options;
    const cluster = new DrawnCluster({
      seed: plan.seed,
      config: plan.config,
      syncMs: plan.syncMs,
      connectScheduler: (runtime) =>
        new SchedulerConnection(this.#scheduler, runtime, (region) => this.#placement?.note(region)),
    });
    this.#cluster = cluster;
    this.#scheduler = new SchedulerProcess(cluster.world, plan);
    const trace = new EventTrace(() => cluster.world.nowMs);
    trace.note(describePlan(plan));
    const note = (message: raft_serverpb.RaftMessage, from: number): boolean => {
      // The signs of life between stores belong to no region, and would fill the end of the trace.
      if (message.regionId !== 0) trace.message(message, from);
      this.#messages.note(message);
      return true;
    };
    cluster.network.filter = note;
    cluster.network.onSnapshot = note;
    const record = (): HistoryRecorder => new HistoryRecorder(cluster.clock.clock);
    this.#history = record();
    const histories = { registers: this.#history, lists: record(), sets: record(), banks: record() };
    this.#context = createFaultContext(
      { cluster, plan, trace, excused: new Set(), isOver: () => !this.#isBusy },
      histories,
    );
    this.#fleet = new FleetFaults(this.#context, this.#scheduler);
  }

  outcome(message: string | undefined): BalancingOutcome {
    const { trace } = this.#context;
    const finished = this.#scheduler.operators().filter(({ status }) => status === schedulerpb.OperatorStatus.SUCCESS);
    return {
      ...this.#cluster.coverage,
      seed: this.#plan.seed,
      traceHash: trace.hash,
      virtualMs: this.#cluster.world.nowMs,
      operations: this.#history.operations().length,
      regions: this.#scheduler.regions().length,
      failure: message === undefined ? undefined : { message, tail: trace.tail() },
      history: this.#options.keepsHistory === true ? formatHistory(this.#history.events) : undefined,
      elleHistory: undefined,
      splits: Math.max(0, (this.#placement?.regionsSeen ?? 0) - 1),
      finishedOperators: finished.map(({ operator }) => operator),
    };
  }

  async play(): Promise<void> {
    const cluster = this.#cluster;
    await this.#open();
    const observer = new ClusterObserver(cluster, lookEveryMs);
    const watching = this.#watch();
    const run = (phase: Promise<unknown> | undefined) => cluster.run(Promise.race([phase, watching]), phaseLimitMs);
    await run(this.#busyPhase());
    observer.stop();
    await run(this.#options.sabotage?.(cluster, this.#scheduler));
    await run(awaitRest(cluster, this.#scheduler));
    checkLeftovers(cluster, this.#scheduler);
    demand(await awaitEqualReplicas(cluster, lookEveryMs, this.#scheduler));
    await run(this.#judgeData());
    for (const verdict of await observer.finalVerdicts()) demand(verdict);
    await cluster.close();
  }

  async #open(): Promise<void> {
    const cluster = this.#cluster;
    const scheduler = this.#scheduler;
    await cluster.run(scheduler.start());
    while (cluster.nodes.length < this.#plan.stores) await cluster.addNode();
    await cluster.run(scheduler.core.control.changeSettings(this.#plan.settings));
    await cluster.poll('the first region is whole', () => findFlaw(cluster, scheduler) === undefined, 1_800_000, 1_000);
    this.#placement = new PlacementWatch(cluster, this.#context.trace);
  }

  /** Clients work while faults happen. Afterwards every process runs and the network is sound. */
  async #busyPhase(): Promise<void> {
    const context = this.#context;
    this.#cluster.clock.timers.after(this.#plan.busyMs, () => {
      this.#isBusy = false;
    });
    const calming = Promise.all([disturb(context), this.#fleet.disturb()]).then(() => {
      context.trace.note('the faults end');
      calmNetwork(this.#cluster);
      return calmStores(context);
    });
    const clients = Array.from(
      { length: this.#plan.clients },
      (_, number) => new TideClient(number, context, this.#history),
    );
    const crowd = this.#plan.hasCrowd ? readAsCrowd(context) : undefined;
    await Promise.all([calming, crowd, ...clients.map((client) => client.work())]);
    // At the crowd's scale the messages of a merge would count as load, and put off the next merge each time.
    if (crowd !== undefined) await this.#scheduler.core.control.changeSettings({ busyCores: 1000 });
  }

  /** Rejects at the first violation of an invariant that holds at any time. */
  async #watch(): Promise<never> {
    for (;;) {
      await this.#cluster.clock.timers.sleep(lookEveryMs);
      this.#fleet.retireBuried();
      if (this.#placement?.violation !== undefined) throw new ViolationError(this.#placement.violation);
      demand(this.#messages.verdict());
      for (const node of this.#cluster.nodes) {
        if (node.fatal === undefined || this.#context.excused.has(node)) continue;
        const { message, cause } = node.fatal;
        throw new ViolationError(`${node.name} stopped: ${message}: ${cause instanceof Error ? cause.stack : cause}`);
      }
    }
  }

  /** Compares all keys with the clients' history, and has every region take a write. */
  async #judgeData(): Promise<void> {
    const client = this.#cluster.createClient('final', {
      requestTimeoutMs: 600_000,
      attemptTimeoutMs: 60_000,
      retryMaxMs: 15_000,
    });
    const values = new Map((await client.scan()).map(({ key, value }) => [key, value]));
    const operations = this.#history.operations();
    demand(checkFinalValues(operations, values));
    demand(checkRegister(operations));
    for (const { region } of this.#scheduler.regions()) await client.put(`${Buffer.from(region.startKey)}!`, 'probe');
    await client.close();
  }
}

function demand(verdict: Verdict): void {
  if (!isPassed(verdict)) throw new ViolationError(describeVerdict(verdict));
}
