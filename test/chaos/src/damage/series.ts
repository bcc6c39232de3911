import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import type { RunResult } from './lane-main.ts';
import { outcomes } from './run.ts';
import { fileKinds, type RunPlan, subjectNames } from './run-plan.ts';

/** How a series is played. */
export interface SeriesOptions {
  readonly plans: readonly RunPlan[];
  readonly parallel: number;
  readonly scratch: string;
  /** Where the ports of the nodes begin; free ones are found unless given. */
  readonly firstPort: number | undefined;
  /** Ends the runs under way, which then have no result. */
  readonly signal: AbortSignal;
  readonly onResult: (plan: RunPlan, result: RunResult) => void;
}

/** The ports between the first of one lane and that of the next. */
const portsPerLane = 10;
/** A run that takes longer hangs. */
const runLimitMs = 300_000;

/** A process that plays runs one after another. After a failure a new process takes over, since the old one may hold ports and locks. */
class Lane {
  readonly #args: readonly string[];
  #child: ChildProcess | undefined;

  constructor(args: readonly string[]) {
    this.#args = args;
  }

  async play(seed: number): Promise<RunResult> {
    const result = await this.#ask(seed).catch(
      (error: Error) => ({ outcome: 'failed', reason: error.message }) as const,
    );
    if (result.outcome === 'failed') await this.end();
    return result;
  }

  async end(): Promise<void> {
    const child = this.#child;
    this.#child = undefined;
    if (child?.pid === undefined || child.exitCode !== null || child.signalCode !== null) return;
    // The whole group, since the process may have started a writer.
    process.kill(-child.pid, 'SIGKILL');
    await once(child, 'exit');
  }

  async #ask(seed: number): Promise<RunResult> {
    if (this.#child === undefined) {
      // The warnings of `open()` about damage are expected.
      this.#child = fork(new URL('./lane-main.js', import.meta.url), this.#args, {
        detached: true,
        execArgv: ['--disable-warning=FLOTILLA_DAMAGED_DATA'],
      });
      await answerOf(this.#child);
    }
    this.#child.send(seed);
    return (await answerOf(this.#child)) as RunResult;
  }
}

function answerOf(child: ChildProcess): Promise<unknown> {
  return new Promise((resolve, reject) => {
    const settle = (finish: () => void): void => {
      clearTimeout(timer);
      child.off('message', onMessage).off('exit', onExit);
      finish();
    };
    const onMessage = (message: unknown) => settle(() => resolve(message));
    const onExit = (code: number | null, signal: string | null) =>
      settle(() => reject(new Error(`the process ended with ${code ?? signal}`)));
    const timer = setTimeout(() => settle(() => reject(new Error('the run hangs'))), runLimitMs);
    child.on('message', onMessage).on('exit', onExit);
  });
}

/** Plays every plan, several at once. Resolves when the processes that played them have ended. */
export async function playSeries(options: SeriesOptions): Promise<void> {
  const { firstPort, onResult, parallel, plans, scratch, signal } = options;
  const waiting = plans.values();
  const lanes: Lane[] = [];
  signal.addEventListener('abort', () => void Promise.all(lanes.map((lane) => lane.end())));
  const playLane = async (_: unknown, number: number): Promise<void> => {
    const lane = new Lane(firstPort === undefined ? [scratch] : [scratch, String(firstPort + number * portsPerLane)]);
    lanes.push(lane);
    for (const plan of waiting) {
      const result = await lane.play(plan.seed);
      if (signal.aborted) break;
      onResult(plan, result);
    }
    await lane.end();
  };
  await Promise.all(Array.from({ length: parallel }, playLane));
}

/** The lines of a table that counts the outcomes by subject and kind of file. */
export function outcomeTable(results: readonly (readonly [RunPlan, RunResult])[]): string[] {
  const columns = [...outcomes, 'failed'];
  const line = (name: string, cells: readonly (string | number)[]): string =>
    name.padEnd(22) + cells.map((cell, at) => String(cell).padStart((columns[at]?.length ?? 0) + 2)).join('');
  const rows = subjectNames.flatMap((subject) =>
    fileKinds.flatMap((kind) => {
      const own = results.filter(([plan]) => plan.subject === subject && plan.kind === kind);
      const counts = columns.map((column) => own.filter(([, { outcome }]) => outcome === column).length);
      return own.length === 0 ? [] : [line(`${subject} ${kind}`, counts)];
    }),
  );
  return [line('', columns), ...rows];
}
