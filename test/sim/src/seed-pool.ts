import { Worker } from 'node:worker_threads';
import type { SeedTask } from './seed-thread.ts';
import type { SimulationOutcome } from './simulation.ts';

/** How seeds are played. */
export interface PoolOptions {
  /** Threads that play seeds at once. */
  readonly jobs: number;
  /** The time that a seed may compute or sleep before it counts as endless. Time in which other programs have the processor is free. */
  readonly seedSeconds: number;
}

const watchEveryMs = 250;

/**
 * Plays the tasks on threads, each thread one at a time; hears of outcomes as they come. A seed that ends its thread or does not end
 * has failed, and a new thread goes on. Once `signal` aborts, the seeds under way are given up.
 *
 * @throws what a thread dies of while it loads the simulation.
 */
export async function playSeeds(
  tasks: Iterable<SeedTask>,
  { jobs, seedSeconds }: PoolOptions,
  signal: AbortSignal,
  onOutcome: (outcome: SimulationOutcome, task: SeedTask) => void,
): Promise<void> {
  const waiting = tasks[Symbol.iterator]();
  const threads = new Set<SeedThread>();
  let isOver = false;
  const stop = (): void => {
    isOver = true;
    for (const thread of threads) thread.end('the seed was given up');
  };
  const work = async (): Promise<void> => {
    let thread: SeedThread | undefined;
    for (let next = waiting.next(); !next.done && !isOver; next = waiting.next()) {
      if (thread === undefined || thread.hasEnded) {
        if (thread !== undefined) threads.delete(thread);
        thread = new SeedThread();
        threads.add(thread);
        const obstacle = await thread.started();
        if (isOver) return;
        if (obstacle !== undefined) throw new Error(`the simulation cannot be loaded: ${obstacle}`);
      }
      const outcome = await thread.play(next.value);
      if (!isOver) onOutcome(outcome, next.value);
    }
    thread?.end('no seed is left');
  };
  if (signal.aborted) return;
  signal.addEventListener('abort', stop);
  const watch = endEndlessSeeds(threads, seedSeconds);
  try {
    await Promise.all(Array.from({ length: jobs }, work));
  } finally {
    signal.removeEventListener('abort', stop);
    clearInterval(watch);
    stop();
  }
}

/** The threads that are at work are charged equal shares of the process's CPU time. */
function endEndlessSeeds(threads: ReadonlySet<SeedThread>, seedSeconds: number): NodeJS.Timeout {
  let usedMs = cpuUsedMs();
  return setInterval(() => {
    const living = [...threads].filter(({ hasEnded }) => !hasEnded);
    const beforeMs = usedMs;
    usedMs = cpuUsedMs();
    for (const thread of living) {
      const spentMs = thread.charge((usedMs - beforeMs) / living.length);
      if (spentMs > seedSeconds * 1_000) thread.end(`the seed does not end within ${seedSeconds} s`);
    }
  }, watchEveryMs);
}

function cpuUsedMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1_000;
}

/** A thread that plays one seed at a time. */
class SeedThread {
  readonly #worker = new Worker(new URL('./seed-thread.js', import.meta.url), { execArgv: [] });
  /** Why the thread has ended. */
  #ending: string | undefined;
  #onAnswer: (outcome?: SimulationOutcome) => void = () => {};
  /** What the seed under way has been charged, and how long the thread had slept before it. */
  #account: { cpuMs: number; readonly idleBeforeMs: number } | undefined;

  constructor() {
    this.#worker.on('message', (outcome: SimulationOutcome) => this.#onAnswer(outcome));
    this.#worker.on('error', (error?: Error) => this.end(`the seed crashed: ${error?.stack ?? error}`));
    this.#worker.on('exit', (code) =>
      this.end(
        code === 0
          ? 'the seed waits for ever while simulated time stands still'
          : `the seed crashed: its thread exited with ${code}`,
      ),
    );
  }

  get hasEnded(): boolean {
    return this.#ending !== undefined;
  }

  /** Waits until the thread has loaded the simulation; answers why it has ended instead, if it has. */
  async started(): Promise<string | undefined> {
    await this.#answer();
    return this.#ending;
  }

  /** The seed's outcome, which is a failure if the thread ends first. */
  async play(task: SeedTask): Promise<SimulationOutcome> {
    this.#account = { cpuMs: 0, idleBeforeMs: this.#idleMs() };
    this.#worker.postMessage(task);
    const outcome = await this.#answer();
    this.#account = undefined;
    return outcome ?? outcomeWithoutTrace(task.seed, `process: ${this.#ending}`);
  }

  /** Charges CPU time to the seed under way; answers how long that seed has computed and slept. */
  charge(cpuMs: number): number {
    if (this.#account === undefined) return 0;
    this.#account.cpuMs += cpuMs;
    return this.#account.cpuMs + this.#idleMs() - this.#account.idleBeforeMs;
  }

  /** Ends the thread, whatever it is doing. The first reason stays. */
  end(reason: string): void {
    this.#ending ??= reason;
    void this.#worker.terminate();
    this.#onAnswer();
  }

  #answer(): Promise<SimulationOutcome | undefined> {
    return new Promise((resolve) => {
      this.#onAnswer = resolve;
    });
  }

  #idleMs(): number {
    return this.#worker.performance.eventLoopUtilization().idle;
  }
}

function outcomeWithoutTrace(seed: number, message: string): SimulationOutcome {
  const nothing = { virtualMs: 0, operations: 0, regions: 0, history: undefined, elleHistory: undefined };
  return { ...nothing, seed, traceHash: 'unknown', failure: { message, tail: [] } };
}
