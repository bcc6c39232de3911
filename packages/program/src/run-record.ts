import { readFile, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { type Runtime, readIfThere, removeIfThere, syncDirectory, syncFile } from '@flotilla/runtime';

/** The content of the file, as JSON. After a full disk or a power cut, any of it may be missing. */
interface Run {
  /** The name of the machine and the process id. */
  readonly process?: string | undefined;
  readonly startedAt?: string | undefined;
  /** Linux draws this id whenever the machine starts. */
  readonly bootId?: string | undefined;
}

/**
 * A file that exists in a data directory while a server has the directory open. A start that finds the file tells that the last run did not
 * shut down. Nothing else depends on the file, so a failure to read, write or remove it is no failure of the server.
 */
export class RunRecord {
  readonly #path: string;
  readonly #runtime: Pick<Runtime, 'clock' | 'logger' | 'processName'>;
  #text: string | undefined;

  constructor(path: string, runtime: Pick<Runtime, 'clock' | 'logger' | 'processName'>) {
    this.#path = path;
    this.#runtime = runtime;
  }

  /** Tells of the last run if that has left its record, and records this one. The caller holds the directory's lock. */
  async begin(): Promise<void> {
    const { clock, logger, processName } = this.#runtime;
    await this.#attempt(async () => {
      const [found, bootId] = await Promise.all([readIfThere(this.#path), readBootId()]);
      if (found !== undefined) {
        const last = parseRun(found.toString());
        logger.warn(sentenceOf(last, bootId), { lastProcess: last.process, lastStartedAt: last.startedAt });
      }
      const run: Run = { process: processName?.(), startedAt: new Date(clock.wallMs()).toISOString(), bootId };
      this.#text = `${JSON.stringify(run)}\n`;
      await writeFile(this.#path, this.#text, { mode: 0o600 });
      await Promise.all([syncFile(this.#path), syncDirectory(dirname(this.#path))]);
    });
  }

  /** Removes the record. The databases are closed by then, so the record may be a successor's already, which stays. */
  async close(): Promise<void> {
    const own = this.#text;
    if (own === undefined) return;
    await this.#attempt(async () => {
      const found = await readIfThere(this.#path);
      // A full disk has taken only a part of the text, or none.
      if (found === undefined || !own.startsWith(found.toString())) return;
      await removeIfThere(this.#path);
      await syncDirectory(dirname(this.#path));
    });
  }

  async #attempt(work: () => Promise<void>): Promise<void> {
    try {
      await work();
    } catch (error) {
      this.#runtime.logger.debug('the record of this run cannot be kept', { file: this.#path, error });
    }
  }
}

function sentenceOf(last: Run, bootId: string | undefined): string {
  const begin = 'the last run on this data directory did not shut down';
  if (last.bootId === undefined || bootId === undefined) {
    return `${begin}: the process was killed or crashed, or the machine lost power`;
  }
  return last.bootId === bootId
    ? `${begin}: the process was killed or crashed. If its log names no cause, see its supervisor or the kernel's log`
    : `${begin}, and the machine has restarted since, as after a power cut, or the directory comes from another machine`;
}

function parseRun(text: string): Run {
  try {
    return { ...(JSON.parse(text) as Run) };
  } catch {
    return {};
  }
}

function readBootId(): Promise<string | undefined> {
  return readFile('/proc/sys/kernel/random/boot_id', 'utf8').then(
    (text) => text.trim(),
    () => undefined,
  );
}
