import { type ChildProcess, fork, spawn } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { type Runtime, untilAborted } from '@flotilla/runtime';
import { buildGoProgram, CrashEvidence } from '@flotilla/test-harness';
import { GuardedFile } from './guarded-file.ts';
import { endOf, type LockStore, startLockStore } from './lock-store.ts';
import type { HolderMessage, LockKind, SoakMessage } from './message.ts';
import { SoakTally, type SoakVerdict } from './soak-tally.ts';

/** The options of a run. */
export interface LockSoakOptions {
  readonly kind: LockKind;
  readonly store: LockStore['type'];
  readonly seconds: number;
  readonly ttlMs: number;
  /** How much longer than the ttl the lock may lie idle. Only a quiet machine keeps such a bound; without one, any time will do. */
  readonly idleGraceMs?: number | undefined;
  readonly processes: number;
  readonly runtime: Runtime;
  /** Gives the run up early; it is judged as far as it came. */
  readonly signal?: AbortSignal | undefined;
}

interface Holder {
  readonly number: number;
  child: ChildProcess;
  isOut: boolean;
}

/** `dist` also where this file runs from its source. */
const entry = fileURLToPath(new URL('../dist/holder.js', import.meta.url));
const goSource = fileURLToPath(new URL('../go-holder/main.go', import.meta.url));
/** The most holders that are paused or dead at once: with more, none might be left to contend. */
const mostOut = 2;
/** A run in which nobody gets the lock for this long is given up. */
const startLimitMs = 120_000;

/** Runs a soak and judges it. @throws when `mixed` is asked for and Go, or the sources of etcd's client, are missing. */
export async function runLockSoak(options: LockSoakOptions): Promise<SoakVerdict> {
  const directory = await mkdtemp(join(tmpdir(), 'flotilla-soak-'));
  const goHolder = options.kind === 'mixed' ? join(directory, 'go-holder') : undefined;
  if (goHolder !== undefined && !(await buildGoProgram(goSource, goHolder, process.env))) {
    await rm(directory, { recursive: true });
    throw new Error('etcd’s Go client cannot be built: Go or its sources are missing');
  }
  const running = await startLockStore(options.store);
  const soak = new LockSoak(options, running.store, new GuardedFile(join(directory, 'guarded.ndjson')), goHolder);
  try {
    await soak.run();
    return soak.verdict();
  } finally {
    await soak.close();
    await running.close();
    await rm(directory, { recursive: true, force: true });
  }
}

/** JSON has no numbers as large as a token may be: it comes as text. */
function withToken(message: HolderMessage): HolderMessage {
  const { token } = message as { readonly token?: bigint | string };
  return typeof token === 'string' ? ({ ...message, token: BigInt(token) } as HolderMessage) : message;
}

class LockSoak {
  readonly #options: LockSoakOptions;
  readonly #store: LockStore;
  readonly #file: GuardedFile;
  readonly #tally: SoakTally;
  readonly #holders: Holder[] = [];
  readonly #ending = new AbortController();
  readonly #goHolder: string | undefined;
  #onAcquired: (() => void) | undefined;

  /** `goHolder` is the program of every other holder, if given. */
  constructor(options: LockSoakOptions, store: LockStore, file: GuardedFile, goHolder: string | undefined) {
    this.#goHolder = goHolder;
    this.#options = options;
    this.#store = store;
    this.#file = file;
    this.#tally = new SoakTally(options.runtime.clock);
  }

  async run(): Promise<void> {
    const { processes, runtime, seconds, signal } = this.#options;
    for (let number = 1; number <= processes; number += 1) {
      const holder = { number, isOut: false } as Holder;
      this.#holders.push(holder);
      this.#spawn(holder);
    }
    const stop = (): void => this.#ending.abort();
    signal?.addEventListener('abort', stop, { once: true });
    // The time counts from the first acquisition, because processes may need longer to start than a short run lasts.
    const startLimit = runtime.timers.after(startLimitMs, stop);
    await this.#someoneHolds();
    startLimit.cancel();
    const endMs = runtime.clock.monotonicMs() + seconds * 1000;
    const stuckLimit = runtime.timers.after(seconds * 1000 + startLimitMs, () => {
      this.#tally.isStuck = true;
      stop();
    });
    while (!this.#ending.signal.aborted && runtime.clock.monotonicMs() < endMs) await this.#strike();
    await this.#nextAcquisition();
    stuckLimit.cancel();
    signal?.removeEventListener('abort', stop);
  }

  verdict(): SoakVerdict {
    const { idleGraceMs = Number.POSITIVE_INFINITY, ttlMs } = this.#options;
    return this.#tally.verdict(this.#file, ttlMs + idleGraceMs);
  }

  async close(): Promise<void> {
    this.#ending.abort();
    await Promise.all(this.#holders.map(({ child }) => endOf(child)));
  }

  #spawn(holder: Holder): void {
    const { kind, runtime, ttlMs } = this.#options;
    const stdio = ['ignore', 'ignore', 'inherit', 'ipc'] as const;
    const isGo = this.#goHolder !== undefined && holder.number % 2 === 0;
    const child = isGo
      ? spawn(this.#goHolder as string, [], { serialization: 'json', stdio: [...stdio] })
      : // Not the arguments of a test runner, which would load sources.
        fork(entry, [], { execArgv: [], serialization: 'advanced', stdio: [...stdio] });
    new CrashEvidence(`holder ${holder.number}`, child);
    holder.child = child;
    const seed = runtime.random.integer(0, 2 ** 31);
    child.on('message', (sent: HolderMessage) => {
      const message = withToken(sent);
      if (holder.child !== child || this.#ending.signal.aborted) return;
      if (message.type === 'ready')
        this.#send(child, { type: 'start', task: { kind, store: this.#store, ttlMs, seed } });
      else this.#hear(holder, message);
    });
    child.on('exit', (code) => {
      if (holder.child === child && code !== null && !this.#ending.signal.aborted) this.#tally.crashed(code);
    });
  }

  #hear(holder: Holder, message: Exclude<HolderMessage, { readonly type: 'ready' }>): void {
    const { number, child } = holder;
    switch (message.type) {
      case 'acquired':
        this.#tally.acquired(number);
        this.#onAcquired?.();
        break;
      case 'use': {
        this.#tally.used(number);
        const answer = this.#file.use(number, this.#tally.latest, message.token, message.base);
        this.#send(child, { type: 'answer', id: message.id, ...answer });
        break;
      }
      case 'refused':
        if (message.believed) this.#tally.believed += 1;
        break;
      case 'lost':
        this.#tally.lost += 1;
        break;
      case 'released':
        this.#tally.released(number);
        break;
      case 'failed':
        this.#tally.failed(message.message);
        break;
    }
  }

  #send(child: ChildProcess, message: SoakMessage): void {
    if (child.connected) child.send(message, () => undefined);
  }

  /** Resolves when somebody holds the lock, or the run ends. */
  async #someoneHolds(): Promise<void> {
    if (this.#tally.holding === 0) await this.#nextAcquisition();
  }

  async #nextAcquisition(): Promise<void> {
    const acquired = new Promise<void>((resolve) => {
      this.#onAcquired = resolve;
    });
    await untilAborted(acquired, this.#ending.signal).catch(() => undefined);
  }

  /** Waits a while and then pauses or kills whoever holds the lock. */
  async #strike(): Promise<void> {
    const { random, timers } = this.#options.runtime;
    await timers.sleep(400 + random.integer(0, 1600), this.#ending.signal).catch(() => undefined);
    await this.#someoneHolds();
    const holder = this.#holders.find(({ number }) => number === this.#tally.holding);
    if (holder === undefined || holder.isOut || this.#ending.signal.aborted) return;
    if (this.#holders.filter(({ isOut }) => isOut).length >= mostOut) return;
    holder.isOut = true;
    if (random.integer(0, 5) < 3) void this.#pause(holder);
    else void this.#kill(holder);
  }

  async #pause(holder: Holder): Promise<void> {
    const { runtime, ttlMs } = this.#options;
    this.#tally.pauses += 1;
    holder.child.kill('SIGSTOP');
    await runtime.timers.sleep(ttlMs * (1.2 + runtime.random.fraction()), this.#ending.signal).catch(() => undefined);
    holder.child.kill('SIGCONT');
    holder.isOut = false;
  }

  async #kill(holder: Holder): Promise<void> {
    const { runtime } = this.#options;
    this.#tally.kills += 1;
    await endOf(holder.child);
    await runtime.timers.sleep(500, this.#ending.signal).catch(() => undefined);
    if (this.#ending.signal.aborted) return;
    this.#spawn(holder);
    holder.isOut = false;
  }
}
