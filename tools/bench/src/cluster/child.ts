import { type ChildProcess, spawn } from 'node:child_process';
import { closeSync, openSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import type { BenchReply, BenchRequest } from './message.ts';
import { type ProcessUsage, readFamilyCpuSeconds, readProcessUsage, readWakeUps } from './process-usage.ts';

/** A process of the benchmark that has ended by itself, or was asked for what it cannot do. */
export class ChildError extends Error {
  constructor(message: string) {
    super(message);
    this.name = 'ChildError';
  }
}

/** How a process is started. */
export interface ChildPlan {
  readonly name: string;
  readonly command: string;
  readonly args: readonly string[];
  /** Where its output goes. */
  readonly logPath: string;
  /** How it takes requests: as Node's messages, as lines of JSON on its standard streams, or not at all. */
  readonly channel: 'messages' | 'lines' | 'none';
  /** Whom it runs as; the user of this process unless given. */
  readonly user?: { readonly uid: number; readonly gid: number } | undefined;
}

/** The directory with `process`, and with the modules that its programs import. */
export const ownPrograms = fileURLToPath(new URL('.', import.meta.url));

/** A process of ours, `name` of `cluster/process`, with arguments. */
export function ownProcess(
  name: string,
  logPath: string,
  args: readonly string[],
  nodeArgs: readonly string[] = [],
  programs = ownPrograms,
) {
  const entry = join(programs, 'process', `${name}.js`);
  return { command: process.execPath, args: [...nodeArgs, entry, ...args], logPath, channel: 'messages' as const };
}

/** One process that the benchmark has started, in a process group of its own. */
export class Child {
  readonly name: string;
  readonly #child: ChildProcess;
  readonly #logPath: string;
  readonly #replies: BenchReply[] = [];
  #wake: () => void = () => {};
  #failure: ChildError | undefined;
  readonly #ended: Promise<void>;
  #isStopping = false;

  constructor(plan: ChildPlan) {
    this.name = plan.name;
    this.#logPath = plan.logPath;
    const log = openSync(plan.logPath, 'a');
    // Settings meant for other commands must not reach these.
    const inherited = Object.entries(process.env).filter(([name]) => !/^(FLOTILLA_|ETCD_|NODE_OPTIONS$)/.test(name));
    const hasLines = plan.channel === 'lines';
    const streams = [hasLines ? 'pipe' : 'ignore', hasLines ? 'pipe' : log, log] as const;
    this.#child = spawn(plan.command, [...plan.args], {
      ...plan.user,
      detached: true,
      stdio: [...streams, ...(plan.channel === 'messages' ? (['ipc'] as const) : [])],
      env: Object.fromEntries(inherited),
    });
    closeSync(log);
    const take = (message: unknown): void => {
      this.#replies.push(message as BenchReply);
      this.#wake();
    };
    this.#child.on('message', take);
    if (this.#child.stdout !== null) {
      createInterface({ input: this.#child.stdout }).on('line', (line) => take(JSON.parse(line)));
    }
    // What cannot be written any more is told by the end of the process.
    this.#child.stdin?.on('error', () => {});
    this.#ended = new Promise((resolve) => {
      this.#child.once('error', (error) => this.#fail(`could not be started: ${error.message}`));
      this.#child.once('error', () => resolve());
      this.#child.once('exit', (code, signal) => {
        if (!this.#isStopping) this.#fail(`ended by ${signal ?? `itself with code ${code}`}\n${this.#lastLines()}`);
        resolve();
      });
    });
  }

  get usage(): ProcessUsage | undefined {
    return this.#child.pid === undefined ? undefined : readProcessUsage(this.#child.pid);
  }

  get pid(): number | undefined {
    return this.#child.pid;
  }

  /** The CPU time of the process and of all that it has started. */
  get familyCpuSeconds(): number {
    return this.#child.pid === undefined ? 0 : readFamilyCpuSeconds(this.#child.pid);
  }

  /** How often each thread has gone to sleep, by the thread's id. */
  get wakeUps(): ReadonlyMap<string, number> {
    return this.#child.pid === undefined ? new Map() : readWakeUps(this.#child.pid);
  }

  /** @throws {ChildError} when the process has ended. */
  check(): void {
    if (this.#failure !== undefined) throw this.#failure;
  }

  send(request: BenchRequest): void {
    this.check();
    if (this.#child.stdin === null) this.#child.send(request);
    else this.#child.stdin.write(`${JSON.stringify(request)}\n`);
  }

  /**
   * The next reply, which has to be of that type.
   *
   * @throws {ChildError} when it is another, or the process has ended.
   */
  async reply<Type extends BenchReply['type']>(type: Type): Promise<Extract<BenchReply, { readonly type: Type }>> {
    for (;;) {
      const next = this.#replies.shift();
      if (next?.type === type) return next as Extract<BenchReply, { readonly type: Type }>;
      if (next?.type === 'failed') throw new ChildError(`${this.name}: ${next.reason}`);
      if (next !== undefined) throw new ChildError(`${this.name}: ${next.type} where ${type} was due`);
      this.check();
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
  }

  /** Lets the process end in order; resolves when it has. */
  async stop(): Promise<void> {
    this.#isStopping = true;
    if (this.#child.connected) this.#child.send({ type: 'stop' });
    else this.#child.kill('SIGTERM');
    await this.#ended;
  }

  /** Ends the process at once. */
  kill(): void {
    this.#isStopping = true;
    this.#child.kill('SIGKILL');
  }

  get ended(): Promise<void> {
    return this.#ended;
  }

  /** Waits for a process that ends by itself. @throws {ChildError} unless its exit code is 0. */
  async untilSuccess(): Promise<void> {
    await this.#ended;
    if (this.#child.exitCode !== 0) throw this.#failure ?? new ChildError(`${this.name} was stopped`);
  }

  #fail(how: string): void {
    this.#failure = new ChildError(`${this.name} ${how}`);
    this.#wake();
  }

  #lastLines(): string {
    return readFileSync(this.#logPath, 'utf8').split('\n').slice(-20).join('\n');
  }
}
