import type { Timers } from '@flotilla/runtime';

/** The operations of a database that wait for its disk. They are numbered in the order in which they began. */
export class DiskWork {
  readonly #underWay = new Set<number>();
  #latest = 0;
  #reads = 0;

  /** Whether one of the operations is a read. */
  get isReading(): boolean {
    return this.#reads > 0;
  }

  /** The number of the operation that began last. */
  get latest(): number {
    return this.#latest;
  }

  /** The number of the oldest operation that has not ended; infinite while none is under way. */
  get oldest(): number {
    return this.#underWay.values().next().value ?? Number.POSITIVE_INFINITY;
  }

  /** Notes that an operation begins, and returns its number for {@link end}. */
  begin(): number {
    this.#latest += 1;
    this.#underWay.add(this.#latest);
    return this.#latest;
  }

  end(operation: number): void {
    this.#underWay.delete(operation);
  }

  /** As `begin`, for a read, which {@link endRead} ends. */
  beginRead(): number {
    this.#reads += 1;
    return this.begin();
  }

  endRead(operation: number): void {
    this.#reads -= 1;
    this.end(operation);
  }
}

/** An operation of several steps needs a turn of the event loop for each. The longest, a synced write of LevelDB, has about this many. */
const turnsPerTick = 8;

/**
 * Measures for how long a database has been waiting for its disk, by a look at each tick.
 *
 * The clock would not do, because it also runs while the process is paused or its event loop is held up. So the time is counted in ticks,
 * and a tick counts only if the event loop has had several turns since the last one, in which the operations could have ended.
 */
export class DiskWait {
  readonly #timers: Pick<Timers, 'defer'>;
  readonly #tickMs: number;
  #work: DiskWork | undefined;
  /** The wait is for all operations up to this number. */
  #awaited = 0;
  #ms = 0;
  #missingTurns = 0;

  constructor(timers: Pick<Timers, 'defer'>, tickMs: number) {
    this.#timers = timers;
    this.#tickMs = tickMs;
  }

  /** The least time for which an operation has been under way, as of the last tick. */
  get ms(): number {
    return this.#ms;
  }

  /** Looks at the database's operations. `work` may be that of another database than at the last tick, or `undefined` for none. */
  tick(work: DiskWork | undefined): void {
    if (work === undefined || work !== this.#work || work.oldest > this.#awaited) {
      this.#work = work;
      this.#awaited = work?.latest ?? 0;
      this.#ms = 0;
      return;
    }
    if (this.#missingTurns > 0) return;
    this.#ms += this.#tickMs;
    this.#missingTurns = turnsPerTick;
    this.#awaitTurn();
  }

  #awaitTurn(): void {
    this.#timers.defer(() => {
      this.#missingTurns -= 1;
      if (this.#missingTurns > 0) this.#awaitTurn();
    });
  }
}
