import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { threadId } from 'node:worker_threads';
import { removeDrafts } from '@flotilla/runtime';
import { DatabaseHost } from './database-host.ts';
import { lockDirectory, type Unlock } from './directory-lock.ts';
import type { Engine } from './engine.ts';
import { EngineError } from './engine-error.ts';
import { GuestEngine } from './guest-engine.ts';
import { openGuestSource } from './guest-source.ts';
import { HostLink } from './host-link.ts';
import { DatabasePaths } from './integrity/database-paths.ts';
import type { Integrity } from './integrity/integrity.ts';
import { type CheckedDatabase, type CheckedLevelOptions, openCheckedLevel } from './integrity/open-checked-level.ts';
import { LevelEngine } from './level-engine.ts';
import { openReclaimFiles } from './reclaim/reclaim-files.ts';
import { acquireHost, hostOf, releaseHost } from './shared-databases.ts';
import { spillFolder } from './value-spill.ts';

/** The databases that this thread has open. */
const databases = new Map<string, Promise<OpenDatabase>>();

/** What the thread has that opened a database first. */
interface Hosting {
  /** Serves other threads that have the database open. */
  readonly host: DatabaseHost;
  readonly checked: CheckedDatabase;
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
    if (hosting !== undefined) hosting.host.onEmpty = () => this.#closeIfUnused();
  }

  /** Whether another thread opened the database first. */
  get isGuest(): boolean {
    return this.#hosting === undefined;
  }

  /** `undefined` in a guest. */
  get integrity(): Integrity | undefined {
    return this.#hosting?.checked.integrity;
  }

  /** As `Engine.findLoss`. A guest leaves the look to its host. */
  findLoss(): EngineError | undefined {
    return this.#hosting?.checked.integrity.findLoss();
  }

  /** Adds a user. Returns false if the database is already being closed; `closed` tells when that is done. */
  enter(): boolean {
    if (this.#closing !== undefined) return false;
    this.#users += 1;
    return true;
  }

  /** Ends one use. All earlier writes are in LevelDB then; the last user waits until the database is closed. */
  async leave(): Promise<void> {
    this.#hosting?.host.releaseEndedThreads();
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
      // Only in a log that is durable to its end can the next opening tell any hole from a power cut. A failure shows in the other writes.
      if (!this.isGuest) await this.engine.write(this.engine.batch(), { sync: true }).catch(() => {});
      await this.engine.close().finally(() => this.#hosting?.checked.close());
    } finally {
      this.#hosting?.unlock();
      if (!this.isGuest) releaseHost(this.path);
      databases.delete(this.path);
    }
  }
}

/** Opens a database, or joins those who have it open in this process. To be ended by `leave`. */
export async function openDatabase(path: string, options: CheckedLevelOptions): Promise<OpenDatabase> {
  for (;;) {
    const opening = databases.getOrInsertComputed(path, () => open(path, options));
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

async function open(path: string, options: CheckedLevelOptions): Promise<OpenDatabase> {
  for (;;) {
    if (acquireHost(path)) return openAsHost(path, options);
    const host = hostOf(path);
    if (host === threadId) {
      throw new EngineError('engineLocked', 'another copy of this package has the database open in this thread', path);
    }
    const guest = host === undefined ? undefined : await openAsGuest(path, options, host);
    if (guest !== undefined) return guest;
  }
}

async function openAsHost(path: string, options: CheckedLevelOptions): Promise<OpenDatabase> {
  let unlock: Unlock | undefined;
  try {
    unlock = await lockDirectory(path);
    const spilled = join(path, spillFolder);
    if (existsSync(spilled)) await rm(spilled, { recursive: true, force: true });
    // Among these are copies of whole tables, which a purge would not find.
    for (const folder of [path, new DatabasePaths(path).originals]) await removeDrafts(folder, /\.tmp$/);
    const checked = await openCheckedLevel(path, options);
    const engine = new LevelEngine(checked.level, checked.files, checked.flow, checked.integrity);
    engine.trackDeletes(await openReclaimFiles(path, checked.levels));
    return new OpenDatabase(path, engine, { host: new DatabaseHost(path, engine), checked, unlock });
  } catch (error) {
    unlock?.();
    releaseHost(path);
    throw error;
  }
}

/** `undefined` when the host has gone meanwhile. */
async function openAsGuest(
  path: string,
  options: CheckedLevelOptions,
  host: number,
): Promise<OpenDatabase | undefined> {
  const link = new HostLink(path, host);
  try {
    await link.join();
  } catch {
    // A later host may have heard one of the repeated requests to join.
    link.say({ type: 'leave', id: 0 });
    link.close();
    return undefined;
  }
  try {
    return new OpenDatabase(path, new GuestEngine(await openGuestSource(path, options.level, link), link), undefined);
  } catch (error) {
    await link.leave();
    throw error;
  }
}
