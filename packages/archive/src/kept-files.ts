import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';

/** Copies of an archive's files in a local directory, so that a restore which is run again need not fetch them. Each has its own checksum. */
export class KeptFiles {
  readonly #directory: string;
  #made: Promise<unknown> | undefined;

  constructor(directory: string) {
    this.#directory = directory;
  }

  read(name: string): Promise<Uint8Array | undefined> {
    return readFile(this.#pathOf(name)).catch(() => undefined);
  }

  /** A copy that cannot be written is done without. */
  async keep(name: string, bytes: Uint8Array): Promise<void> {
    this.#made ??= mkdir(this.#directory, { recursive: true, mode: 0o700 });
    await this.#made.then(() => writeFile(this.#pathOf(name), bytes, { mode: 0o600 })).catch(() => {});
  }

  #pathOf(name: string): string {
    return join(this.#directory, name.replaceAll('/', '-'));
  }
}
