import { appendFileSync, mkdirSync } from 'node:fs';
import { dirname } from 'node:path';

/** Lines that are shown of a process that does not start. */
const shownLines = 10;

/** The log lines of one process, kept in a file to which each run adds. */
export class ProcessLog {
  readonly #path: string;
  #latest: string[] = [];

  constructor(path: string) {
    this.#path = path;
    mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
  }

  /** The last log lines of this run, shown when the process fails to start. */
  get latest(): string {
    return this.#latest.join('');
  }

  /** Takes whole lines. A file that cannot be written must not end what the process does. */
  write(lines: string): void {
    this.#latest = [...this.#latest, ...lines.split(/(?<=\n)/)].slice(-shownLines);
    try {
      appendFileSync(this.#path, lines);
    } catch {
      // The lines that matter are shown when the process fails.
    }
  }
}
