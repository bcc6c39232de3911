import { createCoordinationMachine } from '@flotilla/coordination';
import {
  type AnyMachineDefinition,
  createProgramMachines,
  type MachineWarning,
} from '@flotilla/coordination/program-machine';
import { defaultRaftStoreConfig } from '@flotilla/raftstore';
import {
  createSeededRandom,
  createSystemTimers,
  nextTurn,
  type SimulatedRuntime,
  whenAborted,
} from '@flotilla/runtime';
import { HistoryRecorder, TestCluster, type TestNode } from '@flotilla/test-harness';
import { type FaultName, Faults } from './faults.ts';
import { SimulatedClients } from './simulated-clients.ts';
import type { Simulation } from './simulation.ts';
import type { Failure } from './simulation-error.ts';
import { shown, Timeline } from './timeline.ts';
import { runInScope, type Scope } from './virtual-globals.ts';
import type { NumberedTimers } from './virtual-timer.ts';

/** The checked options of `simulate` that each run needs. */
export interface RunPlan {
  readonly nodes: number;
  readonly faults: readonly FaultName[];
  readonly machines: readonly AnyMachineDefinition[];
  readonly maxVirtualMs: number;
  readonly signal: AbortSignal | undefined;
}

/** The program under test. */
export type Program = (sim: Simulation) => unknown;

/** One run of a program on the cluster of one seed. The first failure ends it, and no virtual time passes after its end. */
export class SeedRun {
  readonly timeline: Timeline;
  readonly #plan: RunPlan;
  readonly #cluster: TestCluster;
  readonly #clients: SimulatedClients;
  readonly #faults: Faults;
  readonly #program: SimulatedRuntime;
  readonly #numbered: NumberedTimers = new Map();
  readonly #ended = Promise.withResolvers<void>();
  #failure: Failure | undefined;
  #beganAtMs = 0;
  #isHalted = false;

  constructor(seed: number, plan: RunPlan) {
    const random = createSeededRandom(seed).fork('plan');
    const timeScale = 0.1 * 10 ** random.fraction();
    const onMistake = ({ code, message }: MachineWarning): void =>
      this.#fail('machineFaulty', Object.assign(new Error(message), { code }));
    const cluster = new TestCluster({
      seed,
      config: configOf(random.fraction() < 0.5),
      syncMs: { min: 0.1, max: 4 },
      machines: [createCoordinationMachine(), createProgramMachines(plan.machines, onMistake)],
      sweepsExpiredKeys: true,
    });
    const timeline = new Timeline(() => cluster.world.nowMs - this.#beganAtMs);
    const excused = new Set<TestNode>();
    cluster.scheduler.pushesOrders = true;
    cluster.onStoreStop = (node, error) => {
      timeline.add('stop', `${node.name} stops with ${shown(error)}`);
      if (!excused.has(node)) this.#fail('storeStopped', error);
    };
    this.timeline = timeline;
    this.#plan = plan;
    this.#cluster = cluster;
    this.#program = cluster.world.createRuntime('program');
    this.#clients = new SimulatedClients(cluster, timeline, {
      scopeOf: (runtime) => this.#scopeOf(runtime),
      fail: (error) => this.#fail('threw', error),
    });
    const nemesis = {
      cluster,
      plan: { timeScale },
      trace: { note: (text: string) => timeline.add('fault', text) },
      excused,
      opening: new Set<TestNode>(),
      paused: new Set<TestNode>(),
      hooks: {},
      clients: this.#clients.living,
      supervised: this.#clients.supervised,
    };
    this.#faults = new Faults(nemesis, plan.faults, (error) => {
      if (!this.#isHalted) this.#fail('storeStopped', error);
    });
  }

  /** Resolves with the first failure, if any. It also resolves when the plan's signal aborts. */
  play(program: Program): Promise<Failure | undefined> {
    return runInScope(this.#scopeOf(this.#program), async (): Promise<Failure | undefined> => {
      const cluster = this.#cluster;
      const unlisten = whenAborted(this.#plan.signal, () => this.#ended.resolve());
      try {
        await cluster.grow(this.#plan.nodes);
        this.#begin(program);
        await cluster.run(this.#ended.promise, this.#plan.maxVirtualMs + 1);
      } catch (error) {
        this.#fail('threw', error);
      }
      unlisten();
      this.#halt();
      // Node reports unhandled rejections only between two turns of its event loop.
      await nextTurn(createSystemTimers());
      // Whatever else has gone wrong is likely to follow from a broken invariant.
      const [broken] = cluster.brokenInvariants;
      return broken === undefined ? this.#failure : { reason: 'storeStopped', cause: broken };
    });
  }

  #begin(program: Program): void {
    const { clock, world } = this.#cluster;
    const { maxVirtualMs } = this.#plan;
    const clients = this.#clients;
    const sim: Simulation = {
      seed: world.seed,
      history: new HistoryRecorder(clock.clock),
      connect: async (name, options) => clients.connect(name, options),
      spawn: (name, body, options) => clients.spawn(name, body, options),
      heal: () => this.#faults.heal(),
      disturb: () => this.#faults.begin(),
      pause: (db, ms) => clients.pause(db, ms),
      isolate: (db, ms) => clients.isolate(db, ms),
      crash: (db) => clients.crash(db),
      note: (text) => this.timeline.add('note', String(text)),
    };
    this.#beganAtMs = world.nowMs;
    this.#faults.begin();
    clock.timers.after(maxVirtualMs, () => {
      const text = `the program has not ended within ${maxVirtualMs} ms of virtual time, which the option maxVirtualMs sets`;
      this.#fail('timeout', new Error(text));
    });
    Promise.try(program, sim).then(
      (result) => {
        this.timeline.add('note', `the program returns ${shown(result)}`);
        this.#ended.resolve();
      },
      (error: unknown) => this.#fail('threw', error),
    );
  }

  #scopeOf({ clock, random, timers }: SimulatedRuntime): Scope {
    return {
      clock,
      timers,
      random: random.fork('Math.random'),
      numbered: this.#numbered,
      onWarning: (text) => this.timeline.add('warning', text),
      onUnhandledRejection: (reason) => this.#fail('threw', reason),
    };
  }

  #fail(reason: Failure['reason'], cause: unknown): void {
    if (this.#failure === undefined) this.timeline.add('note', `the seed fails with ${shown(cause)}`);
    this.#failure ??= { reason, cause };
    this.#ended.resolve();
  }

  /** A store that is being opened runs the world by itself, so the end of the run's own wait would not stop the program. */
  #halt(): void {
    const { clock, nodes } = this.#cluster;
    this.#isHalted = true;
    this.#clients.end();
    for (const runtime of [this.#program, clock, ...nodes.map((node) => node.runtime)]) runtime.halt();
  }
}

/** The defaults of a storage node. With short logs, a store that was away needs snapshots. */
function configOf(hasShortLogs: boolean) {
  return {
    ...defaultRaftStoreConfig,
    regionHeartbeatIntervalMs: 1_000,
    // The scheduler of the simulation adds voters at once, and the stalls of a disk are measured in real CPU time.
    allowBlankSecondVoter: true,
    diskStallMs: 0,
    ...(hasShortLogs && { logGcIntervalMs: 1_000, logGcThreshold: 10, logGcMaxEntries: 20 }),
  };
}
