import { CancelledError, namingCaller, resolveRawClientConfig } from '@flotilla/client';
import { checkDefinitions } from '@flotilla/coordination/program-machine';
import { guardWorkerThreads, type Milliseconds, optionCheck } from '@flotilla/runtime';
import type { ArchiveOptions } from './archive-options.ts';
import { checkName, type NameOption } from './client-name.ts';
import type { Database } from './database.ts';
import type { DatabaseArchive } from './database-archive.ts';
import type { WaitOption } from './database-over.ts';
import { directoryOf } from './directory-argument.ts';
import type { MachinesOption } from './machines-option.ts';
import { checkObserveOptions, type ObserveOptions, observeOptions } from './observe-options.ts';
import { type NodeOptions, openNode } from './open-node.ts';
import { checkLifetime, type LifetimeOption } from './version-lifetime.ts';

// A worker thread cannot defend itself against a termination inside LevelDB's addon, and its parent need not open a database itself.
guardWorkerThreads();

/** How a database is opened. */
export interface OpenOptions
  extends LifetimeOption,
    MachinesOption,
    NameOption,
    NodeOptions,
    ObserveOptions,
    WaitOption {
  /**
   * The default timeout of calls, which defaults to 10,000 ms. If it is given, it is also the longest that `open` waits for other nodes,
   * or with `hold: false` for a holder.
   */
  readonly timeoutMs?: Milliseconds | undefined;
  /**
   * Lets several processes of one machine use the directory, each with this option. The first holds it and serves the others over a
   * private socket, and another takes over when the holder closes or dies.
   */
  readonly shared?: boolean | undefined;
  /**
   * With `false`, this process never holds a shared directory, so that it cannot stall the others while it computes. `open` and later
   * calls wait until another process holds the directory. Defaults to `true`.
   */
  readonly hold?: boolean | undefined;
  /**
   * Backs the database up continuously, so that `restore` brings back any second within `keep`. A text or a URL stands for `{ url }`. A
   * database that has written the archive serves while the target is down, with a warning of the process. A new or restored one needs the
   * target's answer. `undefined` is refused once the database has written an archive.
   */
  readonly archive?: string | URL | ArchiveOptions | undefined;
  /** Gives up opening. It has no effect on a database that is open. */
  readonly signal?: AbortSignal | undefined;
}

const needingListen = { advertise: true, join: true, certs: true, insecure: true, http: true } as const;
const checkOptions = optionCheck<OpenOptions>('open', {
  name: true,
  timeoutMs: true,
  maxWaitMs: true,
  signal: true,
  shared: true,
  hold: true,
  archive: true,
  machines: true,
  versionLifetimeMs: true,
  listen: true,
  ...needingListen,
  ...observeOptions,
});

/**
 * Opens a database inside this process, without a socket: the same engine as a cluster's, alone. Its directory is made if need be, and is
 * this process's alone until the database is closed. Without one, or with `':memory:'`, it lives in memory. An open database keeps
 * its process alive only while it has a call under way, a watch, a worker or a lock, or listens.
 *
 * With `listen` it runs a whole storage node on the directory, which other nodes can join. The calls of the database then go to the
 * whole cluster, and reach this node's store without a socket.
 *
 * @throws {EngineError} when the directory is in use or cannot be written to; with the code `engineCorrupted` when it is so damaged that
 * nothing can be served.
 * @throws {NodeError} or {StorageNodeConfigError} of `flotilla/storage-node` instead, with `listen`.
 * @throws {ClientError} `deadlineExceeded` or `cancelled`, with the nodes or the holder that were waited for. Directory and ports are free again then.
 * @throws {FlotillaError} with a code of backups, such as `archiveInUse`, for an `archive` that cannot be used.
 * @throws {TypeError} for a directory that is `undefined`, for an unknown option, for an option of a node without `listen`, and for `listen`, `shared` or `archive` without a directory.
 */
export async function open(
  ...args: [] | [directory: string | URL, options?: OpenOptions | undefined]
): Promise<Database> {
  const [, given = {}] = args;
  const path = args.length === 0 ? undefined : directoryOf(args[0]);
  const options = checkOptions(given);
  const { signal, timeoutMs = 10_000 } = options;
  const database = signal?.aborted ? undefined : await namingCaller(openDatabase(path, options, timeoutMs));
  if (database !== undefined && !signal?.aborted) return database;
  await database?.close();
  throw new CancelledError('the caller gave up', { cause: signal?.reason });
}

async function openDatabase(directory: string | undefined, options: OpenOptions, timeoutMs: number): Promise<Database> {
  // Opening may convert the directory, so a timeout that the clients would refuse is refused first.
  resolveRawClientConfig({ requestTimeoutMs: timeoutMs, maxWaitMs: options.maxWaitMs });
  checkLifetime(options);
  checkName(options);
  if (options.machines !== undefined) checkDefinitions(options.machines);
  checkObserveOptions(options);
  const { hold = true, listen, shared = false } = options;
  if (typeof shared !== 'boolean') throw new TypeError(`shared must be true or false; got ${typeof shared}`);
  if (typeof hold !== 'boolean') throw new TypeError(`hold must be true or false; got ${typeof hold}`);
  if (!hold && !shared)
    throw new TypeError("hold: false needs shared, as in open('./data', { shared: true, hold: false })");
  if (listen === undefined) refuseNodeOptions(options);
  else if (shared) throw new TypeError('shared cannot be combined with listen; other processes connect to a node');
  const archive =
    options.archive === undefined
      ? undefined
      : (await import('./database-archive.ts')).archiveOf(options.archive, directory, timeoutMs);
  const open = (): Promise<Database> => openAs(directory, options, timeoutMs, archive);
  if (archive === undefined) return open();
  const joins = (options.join ?? '').length > 0;
  if (joins && archive.restoresIfEmpty)
    throw new TypeError('archive.restore cannot be combined with join; restore a cluster with flotilla restore');
  // The directory of a node that joins is not the database, and a process that never holds a directory never makes it.
  return joins || !hold ? open() : archive.around(open, options.signal);
}

async function openAs(
  directory: string | undefined,
  options: OpenOptions,
  timeoutMs: number,
  archive: DatabaseArchive | undefined,
): Promise<Database> {
  const { listen, shared } = options;
  if (shared === true) {
    if (directory === undefined)
      throw new TypeError("shared needs a directory, as in open('./data', { shared: true })");
    const { openShared } = await import('./open-shared.ts');
    return openShared(directory, options, timeoutMs, archive);
  }
  if (listen === undefined) {
    // A program that only connects does not load the engine.
    const { openAlone } = await import('./open-alone.ts');
    return openAlone(directory, options, timeoutMs, archive);
  }
  if (directory === undefined) {
    throw new TypeError("listen needs a directory, as in open('./data', { listen }): a node cannot live in memory");
  }
  return openNode(directory, options, timeoutMs, archive);
}

function refuseNodeOptions(options: NodeOptions): void {
  for (const name of Object.keys(needingListen) as (keyof typeof needingListen)[]) {
    if (options[name] === undefined || options[name] === false) continue;
    throw new TypeError(`${name} needs listen, the address of this node, as in { listen: '127.0.0.1:7410' }`);
  }
}
