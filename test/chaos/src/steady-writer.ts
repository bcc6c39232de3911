import { setTimeout as sleep } from 'node:timers/promises';

/** The calls of a database that a writer makes. */
export interface WrittenDatabase {
  put(key: string, value: string): Promise<unknown>;
  get(key: string): Promise<string | undefined>;
}

/** Puts one new key after another, and remembers which were acknowledged. */
export class SteadyWriter {
  /** The messages of the puts that have failed. */
  readonly failures: string[] = [];
  slowestMs = 0;
  readonly #db: WrittenDatabase;
  readonly #acknowledged: string[] = [];
  readonly #writing: Promise<void>;
  #isStopped = false;

  constructor(db: WrittenDatabase) {
    this.#db = db;
    this.#writing = this.#write();
  }

  /** The acknowledged puts so far. */
  get count(): number {
    return this.#acknowledged.length;
  }

  /** Stops writing, and resolves with the acknowledged keys that cannot be read back. */
  async finish(): Promise<string[]> {
    this.#isStopped = true;
    await this.#writing;
    const lost: string[] = [];
    for (const key of this.#acknowledged) if ((await this.#db.get(key)) !== key) lost.push(key);
    return lost;
  }

  async #write(): Promise<void> {
    for (let number = 0; !this.#isStopped; number += 1) {
      // The first digit sends successive keys to different regions.
      const key = `${number % 10}-${number}`;
      const beganMs = performance.now();
      await this.#db.put(key, key).then(
        () => this.#acknowledged.push(key),
        (error: Error) => this.failures.push(error.message),
      );
      this.slowestMs = Math.max(this.slowestMs, performance.now() - beganMs);
      await sleep(200);
    }
  }
}
