// LevelDB syncs a full write buffer's table in one go, and its log only when it is asked to. A sync of the raft log that meets such a
// sync waits for all its tens of mebibytes. So these files are synced while they grow, as RocksDB does with `bytes_per_sync`.
//
// LevelDB 1.20 also removes a log while it holds the mutex that every read needs, and freeing a large file takes up to some tenths of a
// second. While the file is open here, the removal frees only its name.
import { fstatSync } from 'node:fs';
import { type FileHandle, open, readdir } from 'node:fs/promises';
import { syncFile } from '@flotilla/runtime';
import type { DatabasePaths } from '../integrity/database-paths.ts';
import { fileNumbers } from '../level-format/manifest.ts';

interface GrowingFile {
  readonly number: number;
  readonly path: string;
  readonly handle: FileHandle;
  syncedBytes: number;
}

/** A file is synced when it has grown by this much. */
const stepBytes = 4 * 1024 * 1024;

/** Syncs the large files of one database in small steps. Durability never depends on these syncs. */
export class EarlySyncs {
  readonly #paths: DatabasePaths;
  #writtenBytes = 0;
  /** Whether a write has gone to a log that is not open here. */
  #hasNewLog = false;
  #log: GrowingFile | undefined;
  #logBytes = 0;
  /** The log before the current one, until LevelDB has written its data to a table and removed it. */
  #fullLog: GrowingFile | undefined;
  /** The tables that were begun while there was a full log, by number. */
  readonly #tables = new Map<number, GrowingFile>();
  #running: Promise<void> | undefined;
  #logSync: Promise<void> | undefined;
  #failure: unknown;
  #isFollowed = false;
  #isClosed = false;

  constructor(paths: DatabasePaths) {
    this.#paths = paths;
  }

  /** To be called after each write to LevelDB. */
  noteWritten(bytes: number): void {
    this.#writtenBytes += bytes;
    if (bytes === 0 || this.#writtenBytes < stepBytes || !this.#isFollowed || this.#isClosed) return;
    const logBytes = this.#log === undefined ? this.#logBytes : fstatSync(this.#log.handle.fd).size;
    this.#hasNewLog ||= logBytes === this.#logBytes;
    this.#logBytes = logBytes;
    this.look();
  }

  /**
   * To be called several times a second, since LevelDB writes tables and removes logs in the background. Before the first call no file is
   * opened, because nothing would let go of a removed one.
   */
  look(): void {
    this.#isFollowed = true;
    if (this.#running !== undefined || this.#isClosed || (this.#log === undefined && !this.#hasNewLog)) return;
    this.#running = this.#run().finally(() => {
      this.#running = undefined;
    });
  }

  /** Throws the error of a sync that has failed. Linux does not report that error again to a sync that opens the file later. */
  async checkFailure(): Promise<void> {
    await this.#logSync;
    if (this.#failure !== undefined) throw this.#failure;
  }

  /** To be called when LevelDB is closed. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#running;
    await this.#releaseFullLog();
    await this.#log?.handle.close();
    this.#log = undefined;
  }

  async #run(): Promise<void> {
    try {
      if (isRemoved(this.#fullLog)) await this.#releaseFullLog();
      if (this.#hasNewLog || this.#fullLog !== undefined || isRemoved(this.#log)) await this.#openNewFiles();
      for (const table of this.#tables.values()) await this.#syncIfGrown(table);
      this.#logSync = this.#log && this.#syncIfGrown(this.#log);
      await this.#logSync;
    } catch {
      // LevelDB has removed a file that was listed, or the process has no descriptor to spare. The next write looks again.
    }
  }

  async #openNewFiles(): Promise<void> {
    this.#hasNewLog = false;
    const names = await readdir(this.#paths.directory);
    const newest = fileNumbers(names, 'log').at(-1) ?? 0;
    if (newest !== this.#log?.number) {
      await this.#releaseFullLog();
      [this.#fullLog, this.#log] = [this.#log, await openFile(newest, this.#paths.log(newest))];
    }
    for (const number of this.#fullLog === undefined ? [] : fileNumbers(names, 'ldb')) {
      if (number < newest || this.#tables.has(number)) continue;
      this.#tables.set(number, await openFile(number, this.#paths.table(number)));
    }
  }

  async #syncIfGrown(file: GrowingFile): Promise<void> {
    const { size } = fstatSync(file.handle.fd);
    if (size - file.syncedBytes < stepBytes) return;
    file.syncedBytes = size;
    await syncFile(file.path).catch((error: NodeJS.ErrnoException) => {
      if (error.syscall !== 'open') this.#failure ??= error;
    });
  }

  async #releaseFullLog(): Promise<void> {
    const files = [this.#fullLog, ...this.#tables.values()];
    this.#fullLog = undefined;
    this.#tables.clear();
    for (const file of files) await file?.handle.close();
  }
}

function isRemoved(file: GrowingFile | undefined): boolean {
  return file !== undefined && fstatSync(file.handle.fd).nlink === 0;
}

async function openFile(number: number, path: string): Promise<GrowingFile> {
  return { number, path, handle: await open(path, 'r'), syncedBytes: 0 };
}
