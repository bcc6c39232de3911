// The file SCRUBBED in a database's directory has the number, in decimal, of a table that a pass has lately verified. The passes after
// a start begin behind that table, so that all tables have their turn even if no process runs for a whole pass.
//
// The file is a hint, and is not synced. Whatever it holds, a pass verifies every table.
import { readFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import type { TableFile } from '../level-format/manifest.ts';

type Table = Pick<TableFile, 'number' | 'size'>;

/** A restart repeats at most so many bytes of a pass. A smaller database has no file. */
const bytesPerSave = 256 * 1024 * 1024;

/** Remembers across restarts how far the passes over a database's tables have come. */
export class ScrubPlace {
  readonly #path: string;
  #last: number;
  #unsavedBytes = 0;

  constructor(path: string) {
    this.#path = path;
    try {
      this.#last = Number(readFileSync(path, 'latin1')) || 0;
    } catch {
      this.#last = 0;
    }
  }

  /** The tables in the order of a pass that begins now. */
  beginPass<One extends Table>(tables: Iterable<One>): One[] {
    this.#unsavedBytes = 0;
    const sorted = [...tables].sort((left, right) => left.number - right.number);
    const hasHadTurn = ({ number }: One): boolean => number <= this.#last;
    return [...sorted.filter((table) => !hasHadTurn(table)), ...sorted.filter(hasHadTurn)];
  }

  /** Notes that the pass has verified a table. Never rejects. */
  async passed({ number, size }: Table): Promise<void> {
    this.#unsavedBytes += size;
    if (this.#unsavedBytes < bytesPerSave) return;
    this.#unsavedBytes = 0;
    this.#last = number;
    await writeFile(this.#path, String(number)).catch(() => {});
  }
}
