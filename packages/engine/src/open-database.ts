import { threadId } from 'node:worker_threads';
import { ClassicLevel } from 'classic-level';
import { DatabaseHost } from './database-host.ts';
import { lockDirectory, type Unlock } from './directory-lock.ts';
import type { Engine } from './engine.ts';
import { EngineError } from './engine-error.ts';
import { GuestEngine } from './guest-engine.ts';
import { HostLink } from './host-link.ts';
import { LevelEngine } from './level-engine.ts';
import { levelFilesIn } from './level-files.ts';
import { currentManifest, forgetUnfinishedCreation, repairVersions } from './level-repair.ts';
import { claimHost, hostOf, releaseHost } from './shared-databases.ts';

/** Options of LevelDB. A database has the options of the user who opened it first. */
export interface LevelOptions {
  readonly createIfMissing: boolean;
  readonly cacheSize: number;
  readonly writeBufferSize: number;
}

type ByteLevel = ClassicLevel<Uint8Array, Uint8Array>;

/** The databases that this thread has open. */
const databases = new Map<string, Promise<OpenDatabase>>();

/** What the thread has that opened a database first. */
interface Hosting {
  /** Serves other threads that have the database open. */
  readonly host: DatabaseHost;
  readonly unlock: Unlock;
}

/** A database that is open in this thread, for one or more users of it. */
export class OpenDatabase {
  readonly path: string;
  readonly engine: Engine;
  readonly #hosting: Hosting | undefined;
  #users = 0;
  #closing: Promise<void> | undefined;

  /** `hosting` is `undefined` where another thread is the host. */
  constructor(path: string, engine: Engine, hosting: Hosting | undefined) {
    this.path = path;
    this.engine = engine;
    this.#hosting = hosting;
    if (hosting !== undefined) hosting.host.onEmpty = () => void this.#closeIfUnused();
  }

  /** Whether another thread opened the database first. */
  get isGuest(): boolean {
    return this.#hosting === undefined;
  }

  /** Adds a user. Returns false if the database is already being closed; `closed` tells when that is done. */
  enter(): boolean {
    if (this.#closing !== undefined) return false;
    this.#users += 1;
    return true;
  }

  /** Ends one use. All earlier writes are in LevelDB then; the last user waits until the database is closed. */
  async leave(): Promise<void> {
    this.#users -= 1;
    await (this.#closeIfUnused() ?? this.engine.write(this.engine.batch(), { sync: false }));
  }

  closed(): Promise<void> | undefined {
    return this.#closing;
  }

  /** Other threads may need the host after its own thread has closed the database. */
  #closeIfUnused(): Promise<void> | undefined {
    if (this.#users === 0 && this.#hosting?.host.hasGuests !== true) this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    try {
      this.#hosting?.host.close();
      await this.engine.close();
    } finally {
      this.#hosting?.unlock();
      if (!this.isGuest) releaseHost(this.path);
      databases.delete(this.path);
    }
  }
}

/** Opens a database, or joins those who have it open in this process. To be ended by `leave`. */
export async function openDatabase(path: string, options: LevelOptions): Promise<OpenDatabase> {
  for (;;) {
    let opening = databases.get(path);
    if (opening === undefined) {
      opening = open(path, options);
      databases.set(path, opening);
    }
    try {
      const database = await opening;
      if (database.enter()) return database;
      await database.closed();
    } catch (error) {
      if (databases.get(path) === opening) databases.delete(path);
      throw error;
    }
  }
}

async function open(path: string, options: LevelOptions): Promise<OpenDatabase> {
  for (;;) {
    if (claimHost(path)) return openAsHost(path, options);
    const host = hostOf(path);
    if (host === threadId) {
      throw new EngineError('engineLocked', 'another copy of this package has the database open in this thread', path);
    }
    const guest = host === undefined ? undefined : await openAsGuest(path, options, host);
    if (guest !== undefined) return guest;
  }
}

async function openAsHost(path: string, options: LevelOptions): Promise<OpenDatabase> {
  let unlock: Unlock | undefined;
  try {
    unlock = await lockDirectory(path);
    await forgetUnfinishedCreation(path);
    const before = await currentManifest(path);
    const level = await openLevel(path, options);
    try {
      if ((await currentManifest(path)) === before) {
        const reason = 'a thread has the database open that was started before this package was loaded';
        throw new EngineError('engineLocked', reason, path);
      }
      await repairVersions(level, before);
    } catch (error) {
      await level.close();
      throw error;
    }
    const engine = new LevelEngine(level, levelFilesIn(path));
    return new OpenDatabase(path, engine, { host: new DatabaseHost(path, engine), unlock });
  } catch (error) {
    unlock?.();
    releaseHost(path);
    throw error;
  }
}

/** `undefined` when the host has gone meanwhile. */
async function openAsGuest(path: string, options: LevelOptions, host: number): Promise<OpenDatabase | undefined> {
  const link = new HostLink(path, host);
  try {
    await link.join();
  } catch {
    link.close();
    return undefined;
  }
  try {
    return new OpenDatabase(path, new GuestEngine(await openLevel(path, options), link), undefined);
  } catch (error) {
    link.close();
    throw error;
  }
}

/** A database opens by itself in the turn after it is made, so that it is made with all options. */
async function openLevel(path: string, options: LevelOptions): Promise<ByteLevel> {
  const encodings = { keyEncoding: 'view', valueEncoding: 'view' } as const;
  const level: ByteLevel = new ClassicLevel(path, { ...encodings, ...options, multithreading: true });
  await level.open();
  return level;
}
