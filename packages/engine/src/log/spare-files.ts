import type { SegmentFile, SegmentFiles } from './segment-files.ts';
import type { SegmentWorker } from './segment-work.ts';

/** The most files of retired segments that are kept for reuse. */
const maxSpares = 2;

/** A file that can become a segment. */
export interface SpareFile {
  readonly name: string;
  readonly file: SegmentFile;
  /** Up to where the file is known to hold durable zeros. */
  readonly zeroedTo: number;
}

/** The files of a log that are not segments: those of retired segments, and one that a worker fills with zeros for the next segment. */
export class SpareFiles {
  /** Takes the slow work, if the log's owner has a thread for it. The log never waits for this worker before it writes a record. */
  worker: SegmentWorker | undefined;
  /** While this is false, no file is kept or prepared. A file that is used again holds its old records until they are overwritten. */
  reuses = true;
  readonly #files: SegmentFiles;
  readonly #smallBytes: number;
  /** A prepared file comes last. */
  readonly #spares: SpareFile[];
  #preparing: Promise<void> | undefined;
  #removing: Promise<unknown> = Promise.resolve();

  /** A file of up to `smallBytes` is removed by libuv's pool, and not by the worker: under a light load, it alone would start the worker's thread again and again. */
  constructor(files: SegmentFiles, smallBytes: number) {
    this.#files = files;
    this.#smallBytes = smallBytes;
    // What was being made ready, or had served, when the process ended.
    const leftovers = files.names().filter((name) => name.endsWith('.spare') || name.endsWith('.new'));
    this.#spares = leftovers.map((name) => ({ name, file: files.open(name), zeroedTo: 0 }));
  }

  get isPreparing(): boolean {
    return this.#preparing !== undefined;
  }

  get bytes(): number {
    return this.#spares.reduce((total, { file }) => total + file.size, 0);
  }

  take(): SpareFile | undefined {
    return this.#spares.pop();
  }

  /** Keeps a file for reuse, or removes it when there are enough. */
  add(name: string, file: SegmentFile): void {
    if (this.reuses && this.#spares.length + (this.isPreparing ? 1 : 0) < maxSpares)
      this.#spares.unshift({ name, file, zeroedTo: 0 });
    else this.#remove(name, file);
  }

  /** Has the worker, if there is one, fill a file with so many zeros. After a failure the next segment begins without them. */
  prepare(bytes: number): void {
    const { worker } = this;
    if (worker === undefined || !this.reuses || this.isPreparing || (this.#spares.at(-1)?.zeroedTo ?? 0) > 0) return;
    this.#preparing = this.#prepare(worker, bytes)
      .catch(() => {})
      .finally(() => {
        this.#preparing = undefined;
      });
  }

  async removeAll(): Promise<void> {
    await this.#preparing;
    for (const { file, name } of this.#spares.splice(0)) this.#remove(name, file);
    await this.#removing;
  }

  /** Resolves when nothing is under way in the background. */
  async settled(): Promise<void> {
    await this.#preparing;
    await this.#removing;
  }

  async #prepare(worker: SegmentWorker, bytes: number): Promise<void> {
    const name = this.#handOver(this.take()?.name);
    try {
      const zeroedTo = await worker({ type: 'prepare', name, bytes });
      this.#spares.push({ name, file: this.#files.open(name), zeroedTo });
    } catch {
      // A worker that was given up may still be writing, so this file must never take a record.
      return this.#unlink(name);
    }
  }

  /** A file that cannot be removed is found again at the next start. */
  #remove(name: string, file: SegmentFile): void {
    const remove = async (worker: SegmentWorker | undefined): Promise<void> => {
      if (worker === undefined || file.size <= this.#smallBytes) return this.#unlink(name);
      const own = this.#handOver(name);
      await worker({ type: 'remove', name: own }).catch(() => this.#unlink(own));
    };
    this.#removing = Promise.allSettled([this.#removing, remove(this.worker)]).then(() => {});
  }

  /** On the store's own thread, a removal that hangs would keep the store from handing over. */
  #unlink(name: string): Promise<void> | void {
    return this.#files.removeInPool === undefined ? this.#files.remove(name) : this.#files.removeInPool(name);
  }

  /** Closes a file, if there is one, and gives it a name that belongs to one task. */
  #handOver(name: string | undefined): string {
    const own = `task-${this.#files.newSalt()}.spare`;
    if (name === undefined) return own;
    this.#files.rename(name, own);
    this.#files.release?.(own);
    return own;
  }
}
