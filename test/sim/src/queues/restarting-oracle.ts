import type { Random, SimulatedRuntime, Timers } from '@flotilla/runtime';
import { SchedulerProcess } from '../balancing/scheduler-process.ts';
import type { FaultContext } from '../fault-context.ts';

/** The real timestamp oracle in the place of the mock scheduler's, in a process that starts again and again. */
export class RestartingOracle {
  restarts = 0;
  readonly #process: SchedulerProcess;
  readonly #random: Random;
  readonly #timers: Timers;

  private constructor({ cluster, plan }: FaultContext) {
    this.#process = new SchedulerProcess(cluster.world, { schedulerConfig: {}, syncMs: plan.syncMs, timeScale: 1 });
    this.#random = cluster.world.random.fork('restarts of the oracle');
    this.#timers = cluster.clock.timers;
  }

  /** From now on the oracle gives out all timestamps of the cluster. */
  static async takeOver(context: FaultContext): Promise<RestartingOracle> {
    const oracle = new RestartingOracle(context);
    Object.assign(context.cluster.scheduler, { allocateTimestamps: (count: number) => oracle.#allocate(count) });
    // The mock's last timestamp has to lie in the past.
    await oracle.#timers.sleep(2);
    await oracle.#process.start();
    return oracle;
  }

  /** The oracle's clock; `undefined` during a restart, after which the clock is right again. */
  get clock(): SimulatedRuntime['clock'] | undefined {
    return this.#process.clock;
  }

  /** Crashes a few times in a row, each time as soon as a timestamp has been given out. */
  async restartRapidly(): Promise<void> {
    for (let left = this.#random.integer(1, 5); left > 0; left -= 1) {
      this.restarts += 1;
      this.#process.crash();
      await this.#process.start();
      await this.#allocate(1);
    }
  }

  /** Moves the timestamps ahead of the clock, as a restore does. */
  leap(byMs: number): Promise<void> {
    return this.#process.call(async ({ timestamps }) =>
      timestamps.raise((await timestamps.allocate()).physical + byMs),
    );
  }

  #allocate(count: number) {
    return this.#process.call(({ timestamps }) => timestamps.allocate(count));
  }
}
