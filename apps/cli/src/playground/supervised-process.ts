import { type ChildProcess, spawn } from 'node:child_process';
import { askToStop } from '@flotilla/program';
import { backoffMs, type Clock, type TimerHandle, type Timers } from '@flotilla/runtime';
import { LinePrefixer } from './line-prefixer.ts';
import type { ProcessPlan } from './plan.ts';

/** How a process ended. */
export interface ProcessExit {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
  /** Whether the process ever reported that it was ready. */
  readonly wasReady: boolean;
}

/** Options for supervising a child process. */
export interface SupervisionOptions {
  readonly clock: Clock;
  readonly timers: Timers;
  /** Writes complete lines of the child's output. */
  readonly write: (text: string) => void;
  readonly prefix: string;
  /** Tells the user what happened to the child. */
  readonly note: (text: string) => void;
  /** The process was started again after it had died. */
  readonly onRestarted: () => void;
  /** Receives the child's IPC messages. */
  readonly onMessage: (message: unknown) => void;
  /** The process refused to start: trying again would end the same way. */
  readonly onRefused: (exit: ProcessExit) => void;
}

const minRestartMs = 500;
const maxRestartMs = 15_000;
/** A process that ran this long starts over with the shortest pause. */
const stableMs = 30_000;
/** A process that was killed this often before it was ever ready will not get better by itself. */
const maxRefusals = 3;
/** Exit codes from here on say, by sysexits.h, why a process does not start; 70 alone is a fault, and worth another try. */
const firstRefusalCode = 64;
const faultCode = 70;
/** Windows has no signals: there a process that crashed or was killed has an exit code, which is 1 or greater than this. */
const lastRefusalCode = 255;

/**
 * One child process that is started again when it dies.
 *
 * It runs in a process group of its own, so that a terminal's Ctrl-C reaches the supervisor alone, which then stops its
 * children in order. The IPC channel is the other half: a child whose channel closes knows that its supervisor is gone.
 */
export class SupervisedProcess {
  readonly plan: ProcessPlan;
  readonly #options: SupervisionOptions;
  #child: ChildProcess | undefined;
  #exited: Promise<void> = Promise.resolve();
  #restart: TimerHandle | undefined;
  #exitsInARow = 0;
  #refusals = 0;
  #isReady = false;
  #isHeld = false;
  #isReleased = false;
  #isPaused = false;
  #stopping = false;

  constructor(plan: ProcessPlan, options: SupervisionOptions) {
    this.plan = plan;
    this.#options = options;
  }

  /** Process id while it runs. */
  get pid(): number | undefined {
    return this.#child?.pid;
  }

  start(): void {
    const { clock, write, prefix, note } = this.#options;
    const beganMs = clock.monotonicMs();
    // The plan says all there is to say; settings meant for other commands must not reach these.
    const inherited = Object.entries(process.env).filter(([name]) => !/^(FLOTILLA_|NO_COLOR$|FORCE_COLOR$)/.test(name));
    const child = spawn(process.execPath, [...this.plan.args], {
      detached: true,
      stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
      env: { ...Object.fromEntries(inherited), NO_COLOR: '1' },
    });
    this.#child = child;
    this.#isPaused = false;
    child.on('message', this.#options.onMessage);
    const prefixers = [new LinePrefixer(prefix, write), new LinePrefixer(prefix, write)] as const;
    child.stdout?.on('data', (chunk: Buffer) => prefixers[0].push(chunk));
    child.stderr?.on('data', (chunk: Buffer) => prefixers[1].push(chunk));
    this.#exited = new Promise((resolve) => {
      child.once('error', (error) => note(`${this.plan.name} could not be started: ${error.message}`));
      child.once('close', (code, signal) => {
        for (const prefixer of prefixers) prefixer.end();
        this.#child = undefined;
        resolve();
        this.#onExit({ code, signal, wasReady: this.#isReady }, clock.monotonicMs() - beganMs);
      });
    });
  }

  /** Tells that the process has answered as ready. */
  markReady(): void {
    this.#isReady = true;
    this.#refusals = 0;
  }

  /** Says something to the process, if it runs. */
  send(message: object): void {
    // One that has just ended hears nothing, and that is all.
    if (this.#child?.connected === true) this.#child.send(message, () => {});
  }

  /** Kills the process, and leaves it at that until it is released. */
  hold(): void {
    this.#isHeld = true;
    this.#isReleased = false;
    this.#restart?.cancel();
    this.#child?.kill('SIGKILL');
  }

  /** Starts a process that is held, once it has ended. */
  release(): void {
    this.#isReleased = this.#isHeld;
    void this.#exited.then(() => {
      // It was held again meanwhile, or released twice.
      if (!this.#isReleased) return;
      this.#isReleased = false;
      this.#isHeld = false;
      this.#startAgain();
    });
  }

  /** Stops the process where it is, as a machine does that hangs. Windows has no signal for that. */
  pause(): void {
    this.#isPaused = true;
    this.#child?.kill('SIGSTOP');
  }

  /** Lets a paused process go on. */
  resume(): void {
    this.#isPaused = false;
    this.#child?.kill('SIGCONT');
  }

  /** Ends the process as a person would, and starts it again. */
  restart(): void {
    this.#isHeld = true;
    this.#askToStop();
    this.release();
  }

  /** Asks the process to end and resolves when it has; it is not started again. */
  async stop(): Promise<void> {
    this.#stopping = true;
    this.#restart?.cancel();
    this.#askToStop();
    await this.#exited;
  }

  /** Ends the process at once. */
  kill(): void {
    this.#stopping = true;
    this.#restart?.cancel();
    this.#child?.kill('SIGKILL');
  }

  #askToStop(): void {
    if (this.#isPaused) this.resume();
    if (this.#child !== undefined) askToStop(this.#child);
  }

  #onExit(exit: ProcessExit, ranMs: number): void {
    if (this.#stopping || this.#isHeld) return;
    const how = exit.signal === null ? `exited with code ${exit.code}` : `was ended by ${exit.signal}`;
    if (!exit.wasReady) this.#refusals += 1;
    const isRefusal =
      exit.code !== null &&
      (!exit.wasReady || (exit.code >= firstRefusalCode && exit.code <= lastRefusalCode && exit.code !== faultCode));
    if (isRefusal || this.#refusals >= maxRefusals) {
      this.#options.note(`${this.plan.name} ${how}${exit.wasReady ? '' : ' before it was ready'}`);
      this.#options.onRefused(exit);
      return;
    }
    this.#exitsInARow = ranMs >= stableMs ? 1 : this.#exitsInARow + 1;
    const pauseMs = backoffMs(this.#exitsInARow, { backoffInitialMs: minRestartMs, backoffMaxMs: maxRestartMs });
    this.#options.note(`${this.plan.name} ${how}; starting it again in ${pauseMs / 1_000} s`);
    this.#restart = this.#options.timers.after(pauseMs, () => this.#startAgain());
  }

  #startAgain(): void {
    if (this.#stopping) return;
    this.start();
    this.#options.onRestarted();
  }
}
