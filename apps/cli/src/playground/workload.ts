import type { PlaygroundOrder, PlaygroundWorkload } from '@flotilla/console';
import { type Runtime, repeat } from '@flotilla/runtime';
import type { Collection } from '@flotilla/transaction';
import { describeFailure } from '../failure.ts';
import { PauseLog } from './pause-log.ts';

/** The dependencies of a {@link Workload}. */
export interface WorkloadOptions {
  /** Gives the collection to write to; called again after it has failed. */
  readonly open: (signal: AbortSignal) => Promise<Pick<Collection<number, string>, 'put' | 'scan'>>;
  /** Called regularly while the workload runs, and when it starts or stops. */
  readonly onNews: () => void;
  readonly runtime: Runtime;
}

interface Acknowledged {
  readonly value: number;
  readonly atMs: number;
  isReadBack: boolean;
}

const writeIntervalMs = 100;
const readIntervalMs = 2_000;
const newsIntervalMs = 500;
const timeoutMs = 5_000;
/** Each write is read back again and again for so long. */
const checkedMs = 120_000;
/** The keys remove themselves, long after their last check. */
const ttlMs = 3_600_000;

/** Writes numbered keys one after the other, reads back those that were acknowledged, and measures how long each fault holds writes up. */
export class Workload {
  readonly #options: WorkloadOptions;
  readonly #pauses = new PauseLog();
  /** Sets this run's keys apart from those of earlier runs in the same directory. */
  readonly #prefix: string;
  /** The writes that are still checked, by key, the oldest first. */
  readonly #recent = new Map<string, Acknowledged>();
  readonly #counts = { acknowledged: 0, readBack: 0, lost: 0 };
  #collection: ReturnType<WorkloadOptions['open']> | undefined;
  #running: AbortController | undefined;
  #ended: Promise<unknown> | undefined;
  #attempts = 0;
  #failure = '';

  constructor(options: WorkloadOptions) {
    this.#options = options;
    this.#prefix = `${new Date(this.#nowMs()).toISOString()}/`;
  }

  get state(): PlaygroundWorkload {
    const state = this.#running !== undefined ? 'running' : this.#ended === undefined ? 'not begun' : 'stopped';
    return { state, ...this.#counts, failure: this.#failure, events: this.#pauses.events(this.#nowMs()) };
  }

  start(): void {
    if (this.#running !== undefined) return;
    this.#running = new AbortController();
    const { signal } = this.#running;
    // The loops of an earlier start end first, so that no wait is ended by two.
    this.#ended = Promise.resolve(this.#ended).then(async () => {
      await Promise.all([
        this.#repeat(writeIntervalMs, signal, () => this.#write(signal)),
        this.#repeat(readIntervalMs, signal, () => this.#readBack(signal)),
        this.#repeat(newsIntervalMs, signal, async () => this.#options.onNews()),
      ]);
      this.#pauses.endWait(this.#nowMs());
      this.#failure = '';
      this.#options.onNews();
    });
  }

  async stop(): Promise<void> {
    this.#running?.abort();
    this.#running = undefined;
    await this.#ended;
  }

  /** An order is carried out on a node. */
  noteOrder(order: PlaygroundOrder): void {
    if (this.#running !== undefined) this.#pauses.noteOrder(order, this.#nowMs());
  }

  async #repeat(pauseMs: number, signal: AbortSignal, step: () => Promise<void>): Promise<void> {
    // A read that fails proves nothing, and the next one checks the same writes.
    await repeat(this.#options.runtime, { pauseMs, signal }, () => step().catch(() => {}));
  }

  /** Each attempt has a key of its own: one that failed may have been applied or not, and does not count. */
  async #write(signal: AbortSignal): Promise<void> {
    this.#attempts += 1;
    const value = this.#attempts;
    const key = this.#prefix + String(value).padStart(9, '0');
    // The first write also connects, which is no pause of the cluster.
    if (this.#counts.acknowledged > 0) this.#pauses.beginWait(this.#nowMs());
    try {
      await (await this.#open(signal)).put(key, value, { signal, timeoutMs, ttlMs });
    } catch (error) {
      this.#failure = describeFailure(error).message;
      return;
    }
    this.#failure = '';
    this.#pauses.endWait(this.#nowMs());
    this.#counts.acknowledged += 1;
    this.#recent.set(key, { value, atMs: this.#nowMs(), isReadBack: false });
  }

  async #readBack(signal: AbortSignal): Promise<void> {
    const expected = [...this.#recent];
    const start = expected[0]?.[0];
    if (start === undefined) return;
    const found = new Map<string, number>();
    const entries = (await this.#open(signal)).scan({ prefix: this.#prefix, start }, { signal, timeoutMs });
    for await (const { key, value } of entries) found.set(key, value);
    for (const [key, write] of expected) {
      const ageMs = this.#nowMs() - write.atMs;
      const isThere = found.get(key) === write.value;
      if (isThere && !write.isReadBack) this.#counts.readBack += 1;
      write.isReadBack ||= isThere;
      // After a long outage, or a long sleep of the machine, the key may have expired.
      if (!isThere && ageMs < ttlMs / 2) this.#counts.lost += 1;
      if (!isThere || ageMs > checkedMs) this.#recent.delete(key);
    }
  }

  #open(signal: AbortSignal): ReturnType<WorkloadOptions['open']> {
    this.#collection ??= this.#options.open(signal).catch((error: unknown) => {
      this.#collection = undefined;
      throw error;
    });
    return this.#collection;
  }

  #nowMs(): number {
    return this.#options.runtime.clock.wallMs();
  }
}
