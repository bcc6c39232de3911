// LevelDB's levels under scattered keys, in virtual time: the write buffers, the choice of compactions, the one background thread,
// and the two conditions under which a write waits. A level is the bytes that it has in each slice of the key space.
import { DebtMeter, type LevelSizes, type WriteBatch } from '@flotilla/engine';
import type { Timers } from '@flotilla/runtime';

export const mib = 1024 * 1024;
export const bufferBytes = 64 * mib;
const tableBytes = 8 * mib;
const slices = 256;
const stepMs = 20;

interface Job {
  leftBytes: number;
  readonly end: () => void;
}

export class LevelModel {
  readonly meter = new DebtMeter(this, bufferBytes);
  /** Bytes a second that the background thread works through. */
  speed: number;
  /** Time in which a write waited for a compaction. */
  stalledMs = 0;
  levelZeroTables = 0;
  readonly #levels = Array.from({ length: 7 }, () => new Float64Array(slices));
  readonly #pointers = new Array<number>(7).fill(0);
  readonly #queued: { readonly bytes: number; readonly resolve: () => void }[] = [];
  #bufferedBytes = 0;
  #compactedBytes = 0;
  #flushes = 0;
  #flush: Job | undefined;
  #compaction: Job | undefined;

  /** `levelBytes` are the sizes from level 1 on. */
  constructor(timers: Timers, speed: number, levelBytes: readonly number[] = []) {
    this.speed = speed;
    for (const [position, bytes] of levelBytes.entries()) this.#levels[position + 1]!.fill(bytes / slices);
    timers.every(stepMs, () => this.#step());
  }

  write(bytes: number, isBulk = false): Promise<void> {
    const written = new Promise<void>((resolve) => this.#queued.push({ bytes, resolve }));
    this.#takeWrites();
    return this.meter.follow({ byteLength: bytes, count: 0 } as WriteBatch, written, isBulk);
  }

  read(): LevelSizes {
    const bytes = this.#levels.map((_, level) => this.#sizeOf(level));
    const { levelZeroTables } = this;
    return { levelZeroTables, bytes, compactedBytes: this.#compactedBytes, logNumber: this.#flushes };
  }

  #sizeOf(level: number): number {
    return level === 0 ? this.levelZeroTables * bufferBytes : this.#levels[level]!.reduce((sum, bytes) => sum + bytes);
  }

  #takeWrites(): void {
    while (this.#queued.length > 0) {
      if (this.#bufferedBytes >= bufferBytes) {
        if (this.#flush !== undefined || this.levelZeroTables >= 12) return;
        this.#bufferedBytes = 0;
        this.#flush = { leftBytes: bufferBytes, end: () => this.#addTable() };
      }
      const { bytes, resolve } = this.#queued.shift()!;
      this.#bufferedBytes += bytes;
      resolve();
    }
  }

  #addTable(): void {
    this.levelZeroTables += 1;
    this.#flushes += 1;
  }

  #step(): void {
    for (let bytes = (this.speed * stepMs) / 1_000; bytes > 0;) {
      this.#compaction ??= this.#pick();
      const job = this.#flush ?? this.#compaction;
      if (job === undefined) break;
      const done = Math.min(bytes, job.leftBytes);
      bytes -= done;
      job.leftBytes -= done;
      if (job.leftBytes > 0) break;
      if (job === this.#flush) this.#flush = undefined;
      else this.#compaction = undefined;
      job.end();
    }
    this.#takeWrites();
    if (this.#queued.length > 0) this.stalledMs += stepMs;
  }

  #pick(): Job | undefined {
    const scores = [0, 1, 2, 3, 4, 5].map((level) =>
      level === 0 ? this.levelZeroTables / 4 : this.#sizeOf(level) / (10 ** level * mib),
    );
    const best = Math.max(...scores);
    if (best < 1) return undefined;
    const level = scores.indexOf(best);
    return level === 0 ? this.#emptyLevelZero() : this.#moveTable(level);
  }

  #emptyLevelZero(): Job {
    const tables = this.levelZeroTables;
    return this.#job(this.#sizeOf(0) + this.#sizeOf(1), () => {
      this.levelZeroTables -= tables;
      this.#levels[1] = this.#levels[1]!.map((bytes) => bytes + (tables * bufferBytes) / slices);
    });
  }

  /** Merges the next table of a level with what the level below has in the same slices. */
  #moveTable(level: number): Job {
    const [from, to] = [this.#levels[level]!, this.#levels[level + 1]!];
    const taken: number[] = [];
    let [bytes, overlap] = [0, 0];
    for (let step = 0; step < slices && bytes < tableBytes; step += 1) {
      const slice = this.#pointers[level]!;
      this.#pointers[level] = (slice + 1) % slices;
      if (from[slice] === 0) continue;
      taken.push(slice);
      bytes += from[slice]!;
      overlap += to[slice]!;
    }
    return this.#job(bytes + overlap, () => {
      for (const slice of taken) [to[slice], from[slice]] = [to[slice]! + from[slice]!, 0];
    });
  }

  #job(bytes: number, end: () => void): Job {
    return {
      leftBytes: bytes,
      end: () => {
        this.#compactedBytes += bytes;
        end();
      },
    };
  }
}
