import { closeSync, openSync, readdirSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { devNull } from 'node:os';
import { lacksDescriptors } from '@flotilla/runtime';

/**
 * Lists a directory even while the process has no free descriptor, by giving up a spare one for that moment. Most synced writes need no other
 * descriptor, and the scheduler gives out no timestamps without such writes.
 */
export class DirectoryLister {
  readonly #path: string;
  #spare: number | undefined = openSync(devNull, 'r');

  constructor(path: string) {
    this.#path = path;
  }

  async list(): Promise<string[]> {
    try {
      return await readdir(this.#path);
    } catch (error) {
      if (this.#spare === undefined || !lacksDescriptors(error)) throw error;
    }
    this.close();
    try {
      return readdirSync(this.#path);
    } finally {
      // If another thread has taken the descriptor meanwhile, this throws, and there is no spare any more.
      this.#spare = openSync(devNull, 'r');
    }
  }

  close(): void {
    if (this.#spare !== undefined) closeSync(this.#spare);
    this.#spare = undefined;
  }
}
