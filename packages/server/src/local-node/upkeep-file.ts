// The file `UPKEEP` of a directory tells the next process how far the periodic duties have come. Its first line is the CRC-32C of some JSON
// in decimal, a space, and that JSON. The file is overwritten in place, and what follows the line is left from earlier notes.
//
// A file that is missing, torn or damaged counts as empty, which only puts duties off. A close removes an empty one. It is no part of a backup.
import { closeSync, constants, fdatasyncSync, openSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { crc32c, readIfThere } from '@flotilla/runtime';

/** The name of the file in its directory. */
export const upkeepFileName = 'UPKEEP';

interface Notes {
  /** The short runs in a row that have not caught up at their end. The present run counts until it has. */
  cutRuns?: number | undefined;
  /** The key, in base 64, at which an unfinished collection of old versions goes on. */
  collectsFrom?: string | undefined;
  /** The key, in base 64, behind which the search for expired entries goes on. */
  sweepsAfter?: string | undefined;
  /** The cluster version for which the last look has found no index left to rebuild. A later release may have other rows. */
  rebuiltIndexesFor?: number | undefined;
  /** When the archive's old files were last removed. */
  retainedAtMs?: number | undefined;
  /** When the leases end that nobody has renewed in a term. */
  leases?: { readonly term: number; readonly endsMs: Readonly<Record<string, number>> } | undefined;
}

const lineOf = (json: string): string => `${crc32c(Buffer.from(json))} ${json}`;

/** The notes of one directory. The caller holds the directory's lock until `close`. */
export class UpkeepFile {
  readonly #path: string;
  readonly #notes: Notes;
  #isClosed = false;

  private constructor(path: string, notes: Notes) {
    this.#path = path;
    this.#notes = notes;
  }

  static async open(directory: string): Promise<UpkeepFile> {
    const path = join(directory, upkeepFileName);
    const [line = ''] = (await readIfThere(path).catch(() => undefined))?.toString().split('\n') ?? [];
    const json = line.slice(line.indexOf(' ') + 1);
    return new UpkeepFile(path, json !== '' && line === lineOf(json) ? JSON.parse(json) : {});
  }

  get<Name extends keyof Notes>(name: Name): Notes[Name] {
    return this.#notes[name];
  }

  /** Writes at once, since the process may end at any moment. */
  set<Name extends keyof Notes>(name: Name, value: Notes[Name], isDurable = false): void {
    if (this.#isClosed || this.#notes[name] === value) return;
    this.#notes[name] = value;
    try {
      const descriptor = openSync(this.#path, constants.O_WRONLY | constants.O_CREAT, 0o600);
      try {
        writeFileSync(descriptor, `${lineOf(JSON.stringify(this.#notes))}\n`);
        if (isDurable) fdatasyncSync(descriptor);
      } finally {
        closeSync(descriptor);
      }
    } catch {
      // Outdated notes must not stay.
      this.#remove();
    }
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    if (Object.values(this.#notes).every((note) => note === undefined)) this.#remove();
  }

  #remove(): void {
    try {
      rmSync(this.#path, { force: true });
    } catch {
      // A disk that refuses this stops the store too.
    }
  }
}
