// Several processes on one directory. The directory's lock elects the holder, so that there is never a second one. To the clients above,
// a change of the holder looks like a store that restarts: they repeat what may be repeated, resume their watches and renew their leases.
import { existsSync } from 'node:fs';
import { CancelledError, ClosedError, type LocalStore, type LocalStream } from '@flotilla/client';
import { EngineError } from '@flotilla/engine';
import { Deadline, hasCode, type Runtime, retryPauseMs } from '@flotilla/runtime';
import { type DirectoryWay, WayLostError } from './directory-way.ts';
import { GuestWay } from './guest-way.ts';
import { HolderWay } from './holder-way.ts';
import type { Identity, SchedulerCall } from './socket-message.ts';

const pauses = { retryInitialMs: 10, retryMaxMs: 200 };

/** What each holder in this process does when the process has nothing left to do. One listener serves them all. */
const leavers = new Set<() => void>();

function leaveAll(): void {
  for (const leave of leavers) leave();
}

/** A process's use of a shared directory, through any number of holders. */
export class SharedDirectory implements LocalStore, Identity {
  clusterId = 0;
  storeId = 0;
  readonly #path: string;
  readonly #runtime: Runtime;
  readonly #timeoutMs: number;
  readonly #closing = new AbortController();
  #way: DirectoryWay | undefined;
  #finding: Promise<DirectoryWay> | undefined;
  #leaving: Promise<void> | undefined;

  private constructor(path: string, runtime: Runtime, timeoutMs: number) {
    this.#path = path;
    this.#runtime = runtime;
    this.#timeoutMs = timeoutMs;
  }

  /** @throws {EngineError} with code `engineLocked` if the directory stays with a process that does not share it. */
  static async open(
    path: string,
    runtime: Runtime,
    { signal, timeoutMs }: { readonly signal: AbortSignal | undefined; readonly timeoutMs: number },
  ): Promise<SharedDirectory> {
    const directory = new SharedDirectory(path, runtime, timeoutMs);
    await directory.#find(signal);
    return directory;
  }

  askScheduler(call: SchedulerCall, args: readonly unknown[]): Promise<unknown> {
    return this.#onWay((way) => way.askScheduler(call, args), true);
  }

  call(path: string, request: unknown): Promise<unknown> {
    return this.#onWay(
      (way) => way.call(path, request) ?? Promise.reject(new Error(`${path}: not offered here`)),
      false,
    );
  }

  stream(path: string, request: unknown): LocalStream {
    const opening = this.#onWay(async (way) => way.stream(path, request), true).catch(() => undefined);
    const stream = {
      isCutOff: true,
      async next() {
        const opened = await opening;
        const message = await opened?.next();
        stream.isCutOff = opened?.isCutOff ?? true;
        return message;
      },
      close: () => void opening.then((opened) => opened?.close()),
    };
    return stream;
  }

  async close(): Promise<void> {
    this.#closing.abort(new ClosedError('the database is closed'));
    await this.#finding?.catch(() => {});
    await this.#leave();
  }

  async #onWay<Result>(call: (way: DirectoryWay) => Promise<Result>, isRepeatable: boolean): Promise<Result> {
    while (true) {
      const way = this.#way ?? (await this.#find());
      try {
        return await call(way);
      } catch (error) {
        if (!(error instanceof WayLostError) || (error.wasBegun && !isRepeatable)) throw error;
        if (this.#way === way) this.#way = undefined;
      }
    }
  }

  #find(signal?: AbortSignal): Promise<DirectoryWay> {
    this.#finding ??= this.#search(signal).finally(() => {
      this.#finding = undefined;
    });
    return this.#finding;
  }

  /** Reaches the holder or becomes it. Neither is possible while another process is opening or closing the directory. */
  async #search(signal: AbortSignal | undefined): Promise<DirectoryWay> {
    const { random, timers } = this.#runtime;
    await this.#leaving?.catch(() => {});
    using deadline = new Deadline<unknown>(
      this.#runtime,
      { signal, timeoutMs: this.#timeoutMs, others: [this.#closing.signal] },
      {
        timeout: (limitMs) => {
          const text = `the database is open in a process that has not shared it within ${limitMs} ms; every process has to call open(directory, { shared: true })`;
          return new EngineError('engineLocked', text, this.#path);
        },
        cancelled: (cause) => new CancelledError('the caller gave up', { cause }),
      },
    );
    for (let failures = 1; ; failures += 1) {
      deadline.signal.throwIfAborted();
      const way = (await GuestWay.open(this.#path, deadline.signal, () => this.#takeOver())) ?? (await this.#hold());
      if (way !== undefined) return this.#adopt(way);
      await timers.sleep(retryPauseMs(failures, pauses, random), deadline.signal);
    }
  }

  async #hold(): Promise<HolderWay | undefined> {
    this.#closing.signal.throwIfAborted();
    if (this.storeId !== 0 && !existsSync(this.#path)) throw this.#replaced();
    try {
      return await HolderWay.open(this.#path, this.#runtime);
    } catch (error) {
      if (hasCode(error, 'engineLocked')) return undefined;
      throw error;
    }
  }

  async #adopt(way: DirectoryWay): Promise<DirectoryWay> {
    if (this.storeId !== 0 && way.clusterId !== this.clusterId) {
      await way.close();
      throw this.#replaced();
    }
    this.clusterId = way.clusterId;
    this.storeId = way.storeId;
    this.#way = way;
    if (way instanceof HolderWay) {
      if (leavers.size === 0) process.on('beforeExit', leaveAll);
      leavers.add(this.#leaveAtExit);
    }
    return way;
  }

  /** After a failure the next call searches again, and reports what is wrong. */
  #takeOver(): void {
    if (!(this.#way instanceof GuestWay)) return;
    this.#way = undefined;
    this.#find().catch(() => {});
  }

  /** A script that has not closed its database hands the directory over in order too. A later call finds a way again. */
  readonly #leaveAtExit = (): void => void this.#leave()?.catch(() => {});

  #leave(): Promise<void> | undefined {
    const way = this.#way;
    this.#way = undefined;
    if (leavers.delete(this.#leaveAtExit) && leavers.size === 0) process.off('beforeExit', leaveAll);
    if (way !== undefined) this.#leaving = way.close();
    return this.#leaving;
  }

  #replaced(): EngineError {
    return new EngineError(
      'engineNotFound',
      'the shared directory was removed or replaced while it was open',
      this.#path,
    );
  }
}
