// LevelDB takes no more writes once its background work has failed to open a file, and only a new opening ends that. So a database that has
// met a lack of file descriptors, in whichever part, is closed and opened again. To its clients that looks like a store that restarts.
import { existsSync } from 'node:fs';
import { realpath } from 'node:fs/promises';
import { join } from 'node:path';
import type { LocalStore } from '@flotilla/client';
import { EngineError, nodeFormats } from '@flotilla/engine';
import {
  type CloseOptions,
  hasFreeDescriptors,
  keepProcessAlive,
  poll,
  type Runtime,
  retryPolicies,
  startWithFreeDescriptors,
} from '@flotilla/runtime';
import { type SchedulerClient, SchedulerError } from '@flotilla/scheduler-client';
import type { LocalArchiveOptions } from './local-archive.ts';
import { type LocalDatabase, type LocalUse, openLocalDatabase } from './local-database.ts';
import type { LocalUpkeep } from './local-upkeep.ts';

/** A `LocalDatabase` whose parts stay valid when it is opened again. */
export interface SupervisedDatabase extends Omit<LocalDatabase, 'abandon' | 'inherit' | 'upkeep'> {
  readonly upkeep: Pick<LocalUpkeep, 'afterOpen' | 'beforeClose' | 'startCollecting'>;
}

/** As `openLocalDatabase`. A database that stops for lack of file descriptors goes on by itself when the process has some again. */
export async function openSupervisedDatabase(
  directory: string | undefined,
  versionLifetimeMs?: number,
  use: LocalUse = {},
): Promise<SupervisedDatabase> {
  if (directory === undefined) return openLocalDatabase(directory, versionLifetimeMs, use);
  const first = await openRun(directory, use, versionLifetimeMs);
  // The working directory or a link may have changed by the next opening.
  return new DatabaseSupervisor(await realpath(directory), use, first);
}

/** A database from one opening to the next. */
interface Run {
  readonly database: LocalDatabase;
  /** Resolves when the database has stopped for lack of descriptors. */
  readonly shortage: Promise<Error>;
}

async function openRun(directory: string, use: LocalUse, versionLifetimeMs?: number): Promise<Run> {
  const { promise: shortage, resolve: onShortage } = Promise.withResolvers<Error>();
  return { database: await openLocalDatabase(directory, versionLifetimeMs, { ...use, onShortage }), shortage };
}

class DatabaseSupervisor implements SupervisedDatabase {
  readonly schedulerClient: SchedulerClient;
  readonly localStore: LocalStore;
  readonly sessions: LocalDatabase['sessions'];
  readonly runtime: Runtime;
  readonly upkeep: SupervisedDatabase['upkeep'];
  readonly #path: string;
  readonly #use: LocalUse;
  readonly #closing = new AbortController();
  #current: LocalDatabase;
  /** Why `#current` is closed, until another has taken its place. */
  #gap: Error | undefined;
  #reopening: Promise<void> | undefined;
  #archive: LocalArchiveOptions | undefined;
  #isCollecting = false;

  constructor(path: string, use: LocalUse, first: Run) {
    const { runtime, sessions } = first.database;
    this.#path = path;
    this.#use = use;
    this.#current = first.database;
    this.runtime = runtime;
    this.schedulerClient = this.#forwardScheduler();
    this.localStore = this.#forwardStore();
    this.sessions = sessions && {
      former: sessions.former,
      add: (leaseId) => this.#current.sessions?.add(leaseId) === true,
      delete: (leaseId) => this.#current.sessions?.delete(leaseId),
    };
    this.upkeep = {
      afterOpen: (signal) => this.#current.upkeep.afterOpen(signal),
      beforeClose: async (options) => (this.#reopening ? undefined : this.#current.upkeep.beforeClose(options)),
      startCollecting: () => {
        this.#isCollecting = true;
        this.#current.upkeep.startCollecting();
      },
    };
    this.#follow(first);
  }

  readonly metrics = (): Promise<string> => this.#current.metrics();

  whenLeading(): Promise<void> {
    return this.#current.whenLeading();
  }

  startArchive(options: LocalArchiveOptions, isChecked: boolean): Promise<void> {
    this.#archive = { ...options, acquiring: undefined };
    return this.#endingAtFailure(this.#current.startArchive(options, isChecked));
  }

  beginServing(): Promise<void> {
    return this.#endingAtFailure(this.#current.beginServing());
  }

  async close(options?: CloseOptions): Promise<void> {
    this.#closing.abort();
    const keepAlive = keepProcessAlive(this.runtime.timers);
    await this.#reopening;
    keepAlive.cancel();
    if (this.#gap === undefined) return this.#current.close(options);
    // The archive may lack the last writes.
    if (this.#archive !== undefined) throw this.#gap;
  }

  /** For the steps that close the database when they fail. */
  #endingAtFailure(step: Promise<void>): Promise<void> {
    step.catch(() => this.#closing.abort());
    return step;
  }

  #follow({ shortage }: Run): void {
    void shortage.then((cause) => {
      if (this.#closing.signal.aborted) return;
      this.#warn('and goes on by itself when the process has free file descriptors', cause);
      this.#reopening = this.#reopen(cause);
    });
  }

  /** Never rejects. The stopped database keeps the directory's lock, and tells its callers the cause, until a new one has a chance. */
  async #reopen(cause: Error): Promise<void> {
    const { signal } = this.#closing;
    const plan = { policy: retryPolicies.change, signal };
    try {
      await poll(this.runtime, plan, hasFreeDescriptors);
      this.#gap = cause;
      // An engine lets go of its files also when its last write fails, as it does here.
      await this.#current.abandon().catch(() => {});
      const run = await startWithFreeDescriptors(this.runtime, plan, () => this.#openAgain());
      this.#current = run.database;
      this.#gap = undefined;
      this.#reopening = undefined;
      if (this.#isCollecting) run.database.upkeep.startCollecting();
      this.#follow(run);
    } catch (error) {
      if (signal.aborted) return;
      this.#gap = error as Error;
      this.#warn('and its calls fail until it is closed and opened again', this.#gap);
    }
  }

  async #openAgain(): Promise<Run> {
    const lost = new EngineError('filesLost', 'the directory was deleted or replaced while in use', this.#path);
    if (!existsSync(join(this.#path, nodeFormats.markerName))) throw lost;
    const run = await openRun(this.#path, this.#use);
    if (run.database.schedulerClient.clusterId !== this.#current.schedulerClient.clusterId) {
      await run.database.abandon();
      throw lost;
    }
    if (this.#archive !== undefined) await run.database.startArchive(this.#archive, false);
    await run.database.whenLeading();
    return run;
  }

  #forwardScheduler(): SchedulerClient {
    const forwarded = Object.create(null) as Record<PropertyKey, unknown>;
    const forward =
      (name: PropertyKey) =>
      (...args: unknown[]): unknown => {
        if (this.#gap !== undefined && name !== 'close') return Promise.reject(this.#schedulerRefusal(this.#gap));
        const client = this.#current.schedulerClient;
        return Reflect.apply(Reflect.get(client, name), client, args);
      };
    return new Proxy({} as SchedulerClient, {
      get: (_target, name) => {
        if (name in forwarded) return forwarded[name];
        const value: unknown = Reflect.get(this.#current.schedulerClient, name);
        if (typeof value !== 'function') return value;
        forwarded[name] = forward(name);
        return forwarded[name];
      },
    });
  }

  /** Callers repeat what is unavailable, and would keep the process of a closed database alive. */
  #schedulerRefusal(cause: Error): SchedulerError {
    const code = this.#closing.signal.aborted ? 'closed' : 'unavailable';
    return new SchedulerError(code, `the database has stopped: ${cause.message}`, { cause });
  }

  /** Later runs would take this process's own earlier timestamps for those of a dead one, so the first run's knowledge stays. */
  #forwardStore(): LocalStore {
    const { isAlone, isOfDeadProcess, storeId } = this.#current.localStore;
    const notSent = (cause: Error) => Object.assign(new Error(cause.message, { cause }), { code: 'notSent' });
    const reads = () => (this.#gap === undefined ? this.#current.localStore.leaderReads : undefined);
    return {
      ...{ isAlone, isOfDeadProcess, storeId },
      leaderReads: {
        get: (context, keys, version) => reads()?.get(context, keys, version) ?? [],
        scan: (request) => reads()?.scan(request),
      },
      call: (path, request, sender) =>
        this.#gap === undefined
          ? this.#current.localStore.call(path, request, sender)
          : Promise.reject(notSent(this.#gap)),
      execute: (command, hear, sender) => this.#current.localStore.execute?.(command, hear, sender),
      noteRefusedCalls: (calls) => this.#current.localStore.noteRefusedCalls?.(calls),
      stream: (path, request) => this.#current.localStore.stream?.(path, request),
    };
  }

  #warn(outlook: string, { message }: Error): void {
    const text = `The database in ${this.#path} has stopped, ${outlook}: ${message}`;
    process.emitWarning(text, { type: 'FlotillaWarning', code: 'FLOTILLA_NODE_STOPPED' });
  }
}
