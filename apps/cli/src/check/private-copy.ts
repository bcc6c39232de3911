import { constants } from 'node:fs';
import { cp, mkdtemp, realpath, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import {
  acceptLevelDamage,
  type CheckOptions,
  copyLevelDatabase,
  type Damage,
  type Engine,
  LogEngine,
  NodeLogDisk,
  openClassicLevelEngine,
} from '@flotilla/engine';
import type { Clock } from '@flotilla/runtime';
import type { DataDirectory } from './data-directory.ts';

/** The databases of a directory, by their folders. `raft` holds the raft logs of the oldest formats. */
export type DatabaseName = 'kv' | 'log' | 'raft' | 'scheduler';

/** A temporary folder with copies of a directory's databases. Opening a database writes to it, so that only the copies are opened. */
export class PrivateCopy {
  readonly path: string;
  readonly #directory: DataDirectory;
  readonly #clock: Clock;
  readonly #open = new Map<DatabaseName, Engine>();

  private constructor(path: string, directory: DataDirectory, clock: Clock) {
    this.path = path;
    this.#directory = directory;
    this.#clock = clock;
  }

  /**
   * Makes the folder on the directory's own file system if it can, where tables are linked instead of copied. A copy that is to replace
   * the databases lies inside the directory.
   */
  static async create(directory: DataDirectory, clock: Clock, isReplacement: boolean): Promise<PrivateCopy> {
    const { kind, path } = directory;
    const { dev } = await stat(path);
    // A scheduler refuses a directory with a stranger in it, which a killed command would leave there.
    const inside = kind === 'scheduler' ? [] : [path];
    for (const parent of isReplacement ? [] : [tmpdir(), dirname(path), ...inside]) {
      const isSameDisk = (await stat(parent).catch(() => undefined))?.dev === dev;
      const made = isSameDisk ? await makeFolderIn(parent).catch(() => undefined) : undefined;
      if (made !== undefined) return new PrivateCopy(made, directory, clock);
    }
    return new PrivateCopy(await makeFolderIn(isReplacement ? (inside[0] ?? tmpdir()) : tmpdir()), directory, clock);
  }

  /** Where the directory itself has a database. */
  originalOf(name: DatabaseName): string {
    const { kind, path } = this.#directory;
    return kind === 'scheduler' ? path : join(path, name);
  }

  pathOf(name: DatabaseName): string {
    return join(this.path, name);
  }

  /** A text about the copy as one about the directory. */
  aboutOriginal(text: string): string {
    return text
      .replaceAll(this.pathOf('scheduler'), () => this.originalOf('scheduler'))
      .replaceAll(this.path, () => this.#directory.path);
  }

  async copy(name: DatabaseName): Promise<void> {
    const [from, to] = [this.originalOf(name), this.pathOf(name)];
    if (name !== 'log') await copyLevelDatabase(from, to);
    else await cp(from, to, { recursive: true, dereference: true, mode: constants.COPYFILE_FICLONE });
  }

  /** Gives up what is damaged in a copy, which is closed for that. */
  async acceptDamage(name: DatabaseName, options: CheckOptions): Promise<Damage[]> {
    await this.close(name);
    return acceptLevelDamage(this.pathOf(name), options);
  }

  /** Opens a copy, or returns it if it is open. Where there is none, it begins an empty database. */
  async open(name: DatabaseName): Promise<Engine> {
    const path = this.pathOf(name);
    const engine =
      this.#open.get(name) ??
      (name === 'log' ? new LogEngine(new NodeLogDisk(path, this.#clock)) : await openClassicLevelEngine({ path }));
    this.#open.set(name, engine);
    return engine;
  }

  async close(name: DatabaseName): Promise<void> {
    const engine = this.#open.get(name);
    this.#open.delete(name);
    await engine?.close();
  }

  async closeAll(): Promise<void> {
    for (const name of [...this.#open.keys()]) await this.close(name);
  }

  /** Removes a copy, so that `open` begins an empty database. */
  async discard(name: DatabaseName): Promise<void> {
    await this.close(name);
    await rm(this.pathOf(name), { recursive: true, force: true });
  }

  async remove(): Promise<void> {
    try {
      await this.closeAll();
    } finally {
      await rm(this.path, { recursive: true, force: true });
    }
  }
}

async function makeFolderIn(parent: string): Promise<string> {
  return realpath(await mkdtemp(join(parent, 'flotilla-check-')));
}
