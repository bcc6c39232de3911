import { mkdir, open, readdir, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { threadId } from 'node:worker_threads';
import { makeDirectoryDurably, renameDurably, renameFile } from '@flotilla/runtime';
import type { SnapshotDirectory, SnapshotFileInfo, SnapshotFileWriter } from './snapshot-directory.ts';

const temporarySuffix = '.tmp';

/** How many files this thread has removed, which makes their last names unique. */
let removals = 0;

/** Snapshot files in a directory of the file system: written under a temporary name, synced, then renamed. */
export class NodeSnapshotDirectory implements SnapshotDirectory {
  readonly #path: string;
  #isDurable = false;

  constructor(path: string) {
    this.#path = path;
  }

  async create(name: string): Promise<SnapshotFileWriter> {
    await mkdir(this.#path, { recursive: true, mode: 0o700 });
    const path = join(this.#path, name);
    const temporary = path + temporarySuffix;
    const file = await open(temporary, 'w');
    return {
      write: async (bytes) => {
        // A plain write may take less than all of the bytes.
        await file.appendFile(bytes);
      },
      commit: async () => {
        await file.sync();
        await file.close();
        // Windows cannot rename over a file that is open, as one is while it is being sent.
        if (process.platform === 'win32') await this.remove(name);
        await renameDurably(temporary, path);
        if (!this.#isDurable) await makeDirectoryDurably(this.#path);
        this.#isDurable = true;
      },
      abort: async () => {
        await file.close();
        await rm(temporary, { force: true });
      },
    };
  }

  async *read(name: string, chunkBytes: number): AsyncIterable<Uint8Array> {
    const file = await open(join(this.#path, name), 'r');
    try {
      for (let position = 0; ;) {
        const { bytesRead, buffer } = await file.read(Buffer.allocUnsafe(chunkBytes), 0, chunkBytes, position);
        if (bytesRead === 0) return;
        position += bytesRead;
        yield buffer.subarray(0, bytesRead);
      }
    } finally {
      await file.close();
    }
  }

  async list(): Promise<SnapshotFileInfo[]> {
    const files: SnapshotFileInfo[] = [];
    for (const name of await this.#names()) {
      if (name.endsWith(temporarySuffix)) continue;
      try {
        const { size, mtimeMs } = await stat(join(this.#path, name));
        files.push({ name, bytes: size, modifiedMs: mtimeMs });
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
      }
    }
    return files;
  }

  /**
   * Renames the file before removing it. On Windows a removed file keeps its name until its last reader closes it, and meanwhile every
   * use of that name fails with `EPERM`.
   */
  async remove(name: string): Promise<void> {
    removals += 1;
    const removed = join(this.#path, `removed-${threadId}-${removals}${temporarySuffix}`);
    try {
      await renameFile(join(this.#path, name), removed);
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      if (code === 'ENOENT') return;
      // A full disk may have no room for another name, and removing files is what makes room.
      if (code !== 'ENOSPC' && code !== 'EDQUOT') throw error;
      return rm(join(this.#path, name), { force: true });
    }
    await rm(removed, { force: true });
  }

  async removeUncommitted(): Promise<void> {
    for (const name of await this.#names()) {
      if (name.endsWith(temporarySuffix)) await rm(join(this.#path, name), { force: true });
    }
  }

  async #names(): Promise<string[]> {
    await mkdir(this.#path, { recursive: true, mode: 0o700 });
    return readdir(this.#path);
  }
}
