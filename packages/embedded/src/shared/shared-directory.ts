// Several processes on one directory. The directory's lock elects the holder, so that there is never a second one. To the clients above,
// a change of the holder looks like a store that restarts: they repeat what may be repeated, resume their watches and renew their leases.
import { existsSync } from 'node:fs';
import {
  CancelledError,
  ClosedError,
  DeadlineExceededError,
  type LocalSender,
  type LocalStore,
  type LocalStream,
} from '@flotilla/client';
import type { AnyMachineDefinition } from '@flotilla/coordination/program-machine';
import { EngineError } from '@flotilla/engine';
import {
  type CloseOptions,
  Deadline,
  hasCode,
  pauseAfter,
  type Runtime,
  retryPolicies,
  untilAborted,
} from '@flotilla/runtime';
import { currentVersion } from '@flotilla/scheduler-client';
import type { SupervisedDatabase } from '../database-supervisor.ts';
import { ownerOtherThanRoot } from '../directory-owner.ts';
import type { LocalArchiveOptions } from '../local-archive.ts';
import { ClientTransport } from './client-transport.ts';
import { type DirectoryTransport, TransportLostError } from './directory-transport.ts';
import type { SchedulerCall } from './question.ts';

/**
 * When a process holds the directory.
 *
 * - `peer`: whenever no other process does.
 * - `client`: never.
 * - `standIn`: only until it meets a peer, and from then on it is a client. So a tool can work on a closed directory, and the
 *   application never depends on the tool.
 */
export type SharingRole = 'peer' | 'client' | 'standIn';

/** How a process takes part in a shared directory. */
export interface SharingOptions {
  readonly role: SharingRole;
  readonly runtime: Runtime;
  /** Gives up opening. */
  readonly signal: AbortSignal | undefined;
  /** The longest that the opening searches for a holder. */
  readonly openTimeoutMs: number;
  /** The default timeout of calls, which also limits later searches. */
  readonly timeoutMs: number;
  /** The archive that this process writes whenever it holds the directory. */
  readonly archive?: LocalArchiveOptions | undefined;
  /** The lifetime of old versions, which is set before any are collected if the opening makes this process the holder. */
  readonly versionLifetimeMs?: number | undefined;
  /** The machines that this process runs while it holds the directory. */
  readonly machines?: readonly AnyMachineDefinition[] | undefined;
}

/** What each holder in this process does when the process has nothing left to do. One listener serves them all. */
const leavers = new Set<() => void>();

function leaveAll(): void {
  for (const leave of leavers) leave();
}

/** A client needs no engine. */
const loadServer = () => import('./server-transport.ts');

/** A process's use of a shared directory, through any number of holders. */
export class SharedDirectory implements LocalStore {
  clusterId = 0;
  storeId = 0;
  readonly #path: string;
  readonly #runtime: Runtime;
  readonly #timeoutMs: number;
  readonly #archive: LocalArchiveOptions | undefined;
  readonly #versionLifetimeMs: number | undefined;
  readonly #machines: SharingOptions['machines'];
  readonly #closing = new AbortController();
  #role: SharingRole;
  /** The owner of the database, for whose sake this process of root's is a client. */
  readonly #owner: number | undefined;
  /** Whether the latest search has met the socket of another user. */
  #wasDenied = false;
  #transport: DirectoryTransport | undefined;
  #finding: Promise<DirectoryTransport> | undefined;
  #leaving: Promise<void> | undefined;

  private constructor(path: string, options: SharingOptions, owner: number | undefined) {
    const { archive, role, runtime, timeoutMs } = options;
    this.#versionLifetimeMs = options.versionLifetimeMs;
    this.#machines = options.machines;
    this.#archive = archive;
    this.#path = path;
    this.#runtime = runtime;
    this.#timeoutMs = timeoutMs;
    this.#role = owner === undefined ? role : 'client';
    this.#owner = owner;
  }

  static async open(path: string, options: SharingOptions): Promise<SharedDirectory> {
    const owner = options.role === 'client' ? undefined : await ownerOtherThanRoot(path);
    const directory = new SharedDirectory(path, options, owner);
    // By the time of a takeover, a deployment may have replaced the files of this version.
    if (directory.#role === 'peer') await loadServer();
    if (directory.#role === 'peer' && options.archive !== undefined) await import('../local-archive.ts');
    await directory.#find(options.openTimeoutMs, options.signal);
    return directory;
  }

  askScheduler(call: SchedulerCall, args: readonly unknown[]): Promise<unknown> {
    return this.#onTransport((transport) => transport.askScheduler(call, args), true);
  }

  /** Waits for a holder until `signal` aborts. */
  async metrics(signal: AbortSignal): Promise<string> {
    while (true) {
      try {
        return await untilAborted(
          this.#onTransport((transport) => transport.metrics(), true),
          signal,
        );
      } catch (error) {
        if (signal.aborted || !(error instanceof DeadlineExceededError)) throw error;
      }
    }
  }

  call(path: string, request: unknown, sender?: LocalSender): Promise<unknown> {
    return this.#onTransport(
      (transport) => transport.call(path, request, sender) ?? Promise.reject(new Error(`${path}: not offered here`)),
      false,
    );
  }

  stream(path: string, request: unknown): LocalStream {
    const opening = this.#onTransport(async (transport) => transport.stream(path, request), true).catch(
      () => undefined,
    );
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

  async close(options?: CloseOptions): Promise<void> {
    this.#closing.abort(new ClosedError('the database is closed'));
    await this.#finding?.catch(() => {});
    await this.#leave(options);
  }

  async #onTransport<Result>(
    call: (transport: DirectoryTransport) => Promise<Result>,
    isRepeatable: boolean,
  ): Promise<Result> {
    while (true) {
      if (this.#transport === undefined && this.#role === 'client' && !isRepeatable) throw this.#notSent();
      const transport = this.#transport ?? (await this.#find());
      try {
        return await call(transport);
      } catch (error) {
        if (!(error instanceof TransportLostError) || (error.wasBegun && !isRepeatable)) throw error;
        this.#forget(transport);
      }
    }
  }

  /**
   * A client may be without a holder for long. A write that waited here would be sent after its caller has given up, so the caller
   * repeats it instead, and knows at its deadline that it had no effect.
   */
  #notSent(): Error {
    this.#find().catch(() => {});
    return Object.assign(new Error(`no process holds the shared directory ${this.#path}`), { code: 'notSent' });
  }

  /** A client's search ends before the calls that wait for it. They ask again, and can name the cause when their own time is over. */
  get #searchMs(): number {
    return this.#role === 'client' ? Math.ceil(this.#timeoutMs / 2) : this.#timeoutMs;
  }

  #find(timeoutMs = this.#searchMs, signal?: AbortSignal): Promise<DirectoryTransport> {
    this.#finding ??= this.#search(timeoutMs, signal).finally(() => {
      this.#finding = undefined;
    });
    return this.#finding;
  }

  /** Reaches the holder or becomes it. Neither is possible while another process is opening or closing the directory. */
  async #search(timeoutMs: number, signal: AbortSignal | undefined): Promise<DirectoryTransport> {
    await this.#leaving?.catch(() => {});
    using deadline = new Deadline<unknown>(
      this.#runtime,
      { signal, timeoutMs, others: [this.#closing.signal] },
      {
        timeout: (limitMs) => this.#notFound(limitMs),
        cancelled: (cause) => new CancelledError('the caller gave up', { cause }),
      },
    );
    // The pauses are random, so that processes which race for the directory do not keep step.
    for (let failures = 1; ; failures += 1) {
      deadline.signal.throwIfAborted();
      const transport = (await this.#connect(deadline.signal)) ?? (await this.#hold());
      if (transport !== undefined) return this.#adopt(transport);
      await pauseAfter(this.#runtime, retryPolicies.change, failures, deadline.signal);
    }
  }

  async #connect(signal: AbortSignal): Promise<ClientTransport | undefined> {
    this.#wasDenied = false;
    try {
      const greeting = {
        mayHold: this.#role === 'peer',
        version: currentVersion,
        client: this.#runtime.describeClient?.(),
      };
      return await ClientTransport.open(this.#path, greeting, this.#runtime, signal);
    } catch (error) {
      // A killed holder may have left the socket. Only the directory's lock tells.
      if (!hasCode(error, 'EACCES')) throw error;
      this.#wasDenied = true;
      return undefined;
    }
  }

  async #hold(): Promise<DirectoryTransport | undefined> {
    this.#closing.signal.throwIfAborted();
    if (this.#role === 'client') return undefined;
    if (this.storeId !== 0 && !existsSync(this.#path)) throw this.#replaced();
    const { ServerTransport } = await loadServer();
    try {
      const onRelief = this.#role === 'standIn' ? this.#yield : undefined;
      // By the time of a takeover, another process may have set another lifetime.
      const isTakeover = this.storeId !== 0;
      const lifetimeMs = isTakeover ? undefined : this.#versionLifetimeMs;
      return await ServerTransport.open(
        this.#path,
        this.#runtime,
        onRelief,
        this.#startArchive,
        lifetimeMs,
        isTakeover,
        this.#machines,
      );
    } catch (error) {
      if (hasCode(error, 'engineLocked')) return undefined;
      throw error;
    }
  }

  async #adopt(transport: DirectoryTransport): Promise<DirectoryTransport> {
    const { clusterId, isStandIn, storeId } = transport.identity;
    if (this.storeId !== 0 && clusterId !== this.clusterId) {
      await transport.close();
      throw this.#replaced();
    }
    this.clusterId = clusterId;
    this.storeId = storeId;
    this.#transport = transport;
    if (transport instanceof ClientTransport) {
      if (this.#role === 'standIn' && isStandIn !== true) this.#role = 'client';
      void transport.lost.then(() => this.#forget(transport));
    } else {
      if (leavers.size === 0) process.on('beforeExit', leaveAll);
      leavers.add(this.#leaveAtExit);
    }
    return transport;
  }

  /** A peer takes over at once, for the sake of the clients. After a failure the next call searches again, and reports what is wrong. */
  #forget(lost: DirectoryTransport): void {
    if (this.#transport !== lost) return;
    this.#transport = undefined;
    if (this.#role === 'peer') this.#find().catch(() => {});
  }

  /** A takeover neither waits for the archive's target nor fails for its sake, since the other processes wait for the takeover. */
  readonly #startArchive = async (local: SupervisedDatabase): Promise<void> => {
    if (this.#archive === undefined) return;
    const isOpening = this.storeId === 0;
    await local.startArchive(isOpening ? this.#archive : { ...this.#archive, acquiring: undefined }, isOpening);
  };

  /** A stand-in makes room for a peer. */
  readonly #yield = (): void => {
    this.#role = 'client';
    this.#leave()?.catch(() => {});
  };

  /** A script that has not closed its database hands the directory over in order too. A later call searches again. */
  readonly #leaveAtExit = (): void => void this.#leave()?.catch(() => {});

  #leave(options?: CloseOptions): Promise<void> | undefined {
    const transport = this.#transport;
    this.#transport = undefined;
    if (leavers.delete(this.#leaveAtExit) && leavers.size === 0) process.off('beforeExit', leaveAll);
    if (transport !== undefined) this.#leaving = transport.close(options);
    return this.#leaving;
  }

  #notFound(limitMs: number): Error {
    if (this.#wasDenied) {
      const text = 'the database is open in a process of another user, whose socket this user may not use';
      return new EngineError('engineLocked', text, this.#path);
    }
    if (this.#role !== 'client') {
      const text = `the database is open in a process that has not shared it within ${limitMs} ms; every process has to call open(directory, { shared: true })`;
      return new EngineError('engineLocked', text, this.#path);
    }
    const text = `no process has held and shared ${this.#path} within ${limitMs} ms`;
    if (this.#owner === undefined) return new DeadlineExceededError(text);
    const reason = `root does not hold it, because its files would lock the owner out; run this as user ${this.#owner}`;
    return new DeadlineExceededError(`${text}, and ${reason}`);
  }

  #replaced(): EngineError {
    return new EngineError(
      'engineNotFound',
      'the shared directory was removed or replaced while it was open',
      this.#path,
    );
  }
}
