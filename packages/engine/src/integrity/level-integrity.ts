import { repeat } from '@flotilla/runtime';
import { EngineError } from '../engine-error.ts';
import { rangeOfKey } from '../key-layout.ts';
import type { KeyRange } from '../key-range.ts';
import { toEngineError } from '../level-failure.ts';
import type { ReadGuard } from './checked-level.ts';
import { type Damage, DamageError } from './damage.ts';
import type { DatabasePaths } from './database-paths.ts';
import { FoundDamage } from './found-damage.ts';
import type { Inspection } from './inspection.ts';
import type { Integrity, IntegrityStats, ScrubOptions } from './integrity.ts';
import type { NeededFiles } from './needed-files.ts';
import type { Pace } from './table-reads.ts';
import { TableWatch } from './table-watch.ts';
import { damagedValue } from './value-checksums.ts';

/** How often new tables are linked, and compacted ones verified. A table that lives for less is never read from the disk. */
const followIntervalMs = 1_000;
/** The pause between two passes of the scrub, which keeps a small database from being read all the time. */
const restMs = 10_000;
/** The least rate for the tables that the opening has left out, because reads of them are slower until then. */
const firstPassBytesPerSecond = 64 * 1024 * 1024;
/** Shorter pauses add up until they are worth a timer. */
const shortestPauseMs = 20;

/** The {@link Integrity} of a LevelDB database, in the thread that has opened it. */
export class LevelIntegrity implements Integrity, ReadGuard {
  readonly #paths: DatabasePaths;
  readonly #found: FoundDamage;
  readonly #tables: TableWatch;
  readonly #needed: NeededFiles;
  readonly #closing = new AbortController();
  readonly #underWay = new Set<Promise<unknown>>();
  readonly #stats = { scrubbedBytes: 0, scrubPasses: 0 };
  readonly #unpaced: Pace = () => this.#closing.signal.throwIfAborted();
  #scrub: ScrubOptions | undefined;
  #owedMs = 0;
  #firstPass: Promise<void> | undefined;

  constructor(
    paths: DatabasePaths,
    manifestPath: string,
    { damage, replaced, unverified }: Inspection,
    needed: NeededFiles,
  ) {
    this.#needed = needed;
    this.#paths = paths;
    this.#found = new FoundDamage(paths, damage);
    this.#tables = new TableWatch({ paths, manifestPath, found: this.#found, replaced, unverified });
  }

  get damage(): readonly Damage[] {
    return this.#found.list.all;
  }

  get needsReopening(): boolean {
    return this.#found.needsReopening;
  }

  get stats(): IntegrityStats {
    return { ...this.#stats };
  }

  get isWary(): boolean {
    return this.damage.length > 0 || this.#tables.hasUnverified;
  }

  onDamage(listener: (damage: Damage) => void): () => void {
    this.#found.listeners.add(listener);
    return () => void this.#found.listeners.delete(listener);
  }

  async verify(ranges: readonly KeyRange[]): Promise<void> {
    this.#found.refuse(ranges);
    await this.#whileOpen(() => this.#tables.verify(ranges, this.#unpaced));
    this.#found.refuse(ranges);
  }

  condemn(ranges: readonly KeyRange[], reason: string): Promise<void> {
    const file = this.#paths.directory;
    return this.#whileOpen(() => this.#found.inData(ranges.map((range) => ({ file, reason, range }))));
  }

  repaired(ranges: readonly KeyRange[]): Promise<void> {
    return this.#whileOpen(() => this.#found.repaired(ranges));
  }

  /** Begins to verify the tables that the opening has left out. After a failure the scrub tries again, and until then reads verify for themselves. */
  beginFirstPass(): void {
    this.#firstPass ??= this.#track(this.#verifyRest()).catch(() => {});
  }

  scrub(options: ScrubOptions): void {
    if (this.#scrub !== undefined || this.#closing.signal.aborted) return;
    this.#scrub = options;
    this.beginFirstPass();
    this.#repeat(options, followIntervalMs, async () => {
      await this.#tables.linkNew();
      await this.#tables.verifyCompacted(this.#unpaced);
    });
    if (options.bytesPerSecond === 0) return;
    this.#repeat(options, restMs, async () => {
      if (this.findLoss() !== undefined) return;
      await this.#firstPass;
      await this.#verifyRest();
      await this.#tables.verifyAll((bytes) => this.#pause(bytes, options.bytesPerSecond));
      this.#stats.scrubPasses += 1;
    });
  }

  check(range: KeyRange): void {
    this.#tables.verifyUnverified(range);
    this.#found.refuse([range]);
  }

  explain(range: KeyRange, cause: unknown): void {
    this.#tables.verifySync(range);
    this.#found.refuse([range], { cause });
  }

  wrongValue(key: Uint8Array, read: KeyRange): DamageError {
    // The key may be the damaged part, and then its block is found by what was read rather than by the key.
    this.#tables.verifySync(read);
    const ranges = [read, rangeOfKey(key)];
    if (this.#found.list.within(ranges).length === 0) {
      this.#found.inFile([damagedValue(this.#paths.directory, key)]).catch(() => {});
    }
    return new DamageError(this.#found.list.within(ranges), this.#paths.directory);
  }

  /** As `Engine.findLoss`. A loss ends all verifying, which would take another database in this directory for damage, and record that there. */
  findLoss(): EngineError | undefined {
    const loss = this.#needed.findLoss();
    if (loss !== undefined) this.#closing.abort(loss);
    return loss;
  }

  /** To be called when LevelDB is closed. */
  async close(): Promise<void> {
    this.#closing.abort(new EngineError('engineClosed', 'the engine is closed', this.#paths.directory));
    await Promise.allSettled(this.#underWay);
    await this.#tables.close().finally(() => this.#found.settled());
  }

  #verifyRest(): Promise<void> {
    const pace: Pace = (bytes) =>
      this.#pause(bytes, Math.max(firstPassBytesPerSecond, this.#scrub?.bytesPerSecond ?? 0));
    return this.#tables.verifyRest(pace, () => this.#scrub !== undefined);
  }

  async #pause(bytes: number, bytesPerSecond: number): Promise<void> {
    const { signal } = this.#closing;
    signal.throwIfAborted();
    this.#stats.scrubbedBytes += bytes;
    if (this.#scrub === undefined) return;
    this.#owedMs += (bytes / bytesPerSecond) * 1000;
    if (this.#owedMs < shortestPauseMs) return;
    const pauseMs = this.#owedMs;
    this.#owedMs = 0;
    await this.#scrub.runtime.timers.sleep(pauseMs, signal);
  }

  /** Does some work now, and again after each pause, until the database is closed. */
  #repeat({ runtime }: ScrubOptions, pauseMs: number, work: () => Promise<void>): void {
    const { signal } = this.#closing;
    let hasFailed = false;
    const round = async (): Promise<void> => {
      try {
        await work();
        hasFailed = false;
      } catch (error) {
        if (!hasFailed && !signal.aborted) {
          runtime.logger.warn('the tables of a database could not be verified', { path: this.#paths.directory, error });
        }
        hasFailed = true;
      }
    };
    void this.#track(repeat(runtime, { pauseMs, signal }, round));
  }

  async #whileOpen(work: () => Promise<void>): Promise<void> {
    this.#closing.signal.throwIfAborted();
    try {
      await this.#track(work());
    } catch (error) {
      throw toEngineError(error, 'verifying the database', this.#paths.directory);
    }
  }

  async #track(work: Promise<void>): Promise<void> {
    this.#underWay.add(work);
    try {
      await work;
    } finally {
      this.#underWay.delete(work);
    }
  }
}
