// LevelDB's block cache drops a block only to make room, also when the block's table is long gone. So any load fills the cache in the end,
// however few the data are. A cached block saves a read a few microseconds, which counts only where reads are many.
import type { Clock } from '@flotilla/runtime';

/** More reads than a garbage collection of a small database makes in one burst. */
const readsPerPeriod = 262_144;
const periodMs = 60_000;
const readsPerLook = 1_024;

/** The options of a read that leaves the cache as it is. With the encodings, classic-level need not copy them. */
const notFilling = { fillCache: false, keyEncoding: 'view', valueEncoding: 'view' } as const;

/** Lets single reads fill the block cache only while there are thousands a second. All reads use the blocks that are cached. */
export class BlockCacheUse {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  #periodBeganMs: number;
  #reads = 0;
  #unlookedReads = 0;
  #isFilling = false;

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock;
    this.#periodBeganMs = clock.monotonicMs();
  }

  /** Counts reads that are about to be made, and returns their options. `undefined` stands for the defaults, which fill the cache. */
  optionsFor(reads: number): typeof notFilling | undefined {
    this.#unlookedReads += reads;
    if (this.#unlookedReads >= readsPerLook) this.#look();
    return this.#isFilling ? undefined : notFilling;
  }

  #look(): void {
    this.#reads += this.#unlookedReads;
    this.#unlookedReads = 0;
    const nowMs = this.#clock.monotonicMs();
    const isOver = nowMs - this.#periodBeganMs > periodMs;
    if (!isOver && this.#reads < readsPerPeriod) return;
    this.#isFilling = !isOver;
    this.#reads = 0;
    this.#periodBeganMs = nowMs;
  }
}
