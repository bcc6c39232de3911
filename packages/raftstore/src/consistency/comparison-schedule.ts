import type { Random } from '@flotilla/runtime';
import { defaultConsistencyRates, type RaftStoreConfig, ticksOf } from '../config.ts';

/** Election timeouts until a replica that the store has just loaded, or got, is compared: 30 s by default. */
const electionsUntilFirst = 30;
/** Replicas that one tick looks at, at most. */
const looksPerTick = 32;

interface Turn {
  dueTick: number;
  /** Attempts since a majority last confirmed the replica; each doubles the time until the next. */
  attempts: number;
  begunTick: number;
}

/** What the schedule needs of a store. */
export interface ComparisonScheduleOptions {
  readonly config: RaftStoreConfig;
  readonly random: Random;
  /** The ids of the regions that have a peer here. The iterator has to stay valid while peers come and go. */
  readonly regionIds: () => Iterator<number>;
  /** Whether a comparison of the region makes sense now. */
  readonly mayCompare: (regionId: number) => boolean;
  /** Begins a comparison, or asks the region's leader for one. */
  readonly compare: (regionId: number) => void;
}

/**
 * Decides which region of a store is compared next. Each replica keeps its own time, whoever leads: so a change of leaders repeats nothing,
 * and a follower that was restarted, or missed a comparison, has one soon. Nothing is stored, and a start compares every replica.
 * It begins at a random one, so that all have their turn even if the store never runs for a whole round.
 */
export class ComparisonSchedule {
  readonly #options: ComparisonScheduleOptions;
  readonly #intervalTicks: number;
  readonly #firstTicks: number;
  readonly #regionsPerTick: number;
  readonly #turns = new Map<number, Turn>();
  /** Regions that are led here and for which a follower has asked. */
  readonly #wanted = new Set<number>();
  #cursor: Iterator<number> | undefined;
  #tick = 0;
  /** Comparisons that may begin, in fractions. */
  #allowance = 0;

  constructor(options: ComparisonScheduleOptions) {
    const { config } = options;
    const { consistencyChecksPerSecond = defaultConsistencyRates.consistencyChecksPerSecond } = config;
    this.#options = options;
    this.#intervalTicks = ticksOf(config, config.consistencyCheckIntervalMs);
    this.#firstTicks = Math.min(Math.ceil(this.#intervalTicks / 2), electionsUntilFirst * config.electionTicks);
    this.#regionsPerTick = (consistencyChecksPerSecond * config.tickIntervalMs) / 1_000;
  }

  /** A tick has passed. Comparisons begin only if the store `isIdle`: it hashes nothing, is within its rate, and has rested. */
  tick(isIdle: boolean): void {
    const { compare, config } = this.#options;
    if (config.consistencyCheckIntervalMs === 0) return;
    this.#tick += 1;
    this.#allowance = Math.min(1, this.#allowance + this.#regionsPerTick);
    if (!isIdle || this.#allowance < 1) return;
    const regionId = this.#nextWanted() ?? this.#nextDue();
    if (regionId === undefined) return;
    this.#allowance = 0;
    const turn = this.#turnOf(regionId);
    turn.dueTick = this.#tick + this.#pauseOf(turn);
    turn.attempts += 1;
    compare(regionId);
  }

  /** A follower has asked for a comparison. */
  want(regionId: number): void {
    this.#wanted.add(regionId);
  }

  /** The replica has begun to hash, on whoever's initiative. */
  begun(regionId: number): void {
    this.#wanted.delete(regionId);
    const turn = this.#turnOf(regionId);
    turn.begunTick = this.#tick;
    // The replica stays due soon until a majority has confirmed it.
    turn.dueTick = this.#tick + this.#pauseOf(turn);
  }

  confirmed(regionId: number): void {
    const turn = this.#turnOf(regionId);
    turn.attempts = 0;
    turn.dueTick = turn.begunTick + this.#intervalTicks;
  }

  /** The replica is gone, or has other data and is treated as a new one. */
  forget(regionId: number): void {
    this.#turns.delete(regionId);
    this.#wanted.delete(regionId);
  }

  #nextWanted(): number | undefined {
    for (const regionId of this.#wanted) {
      // If it cannot be done now, the follower asks again.
      this.#wanted.delete(regionId);
      if (this.#options.mayCompare(regionId)) return regionId;
    }
    return undefined;
  }

  #nextDue(): number | undefined {
    const { mayCompare, regionIds } = this.#options;
    let hasWrapped = false;
    for (let looks = 0; looks < looksPerTick; looks += 1) {
      const next = this.#cursor?.next();
      if (next === undefined || next.done === true) {
        if (hasWrapped) break;
        hasWrapped = true;
        this.#cursor = this.#cursor === undefined ? this.#firstCursor() : regionIds();
      } else if (this.#turnOf(next.value).dueTick <= this.#tick && mayCompare(next.value)) {
        return next.value;
      }
    }
    return undefined;
  }

  #firstCursor(): Iterator<number> {
    const { random, regionIds } = this.#options;
    const count = Array.from({ [Symbol.iterator]: regionIds }).length;
    const cursor = regionIds();
    // A round over few regions is short.
    const skipped = count > looksPerTick ? random.fork('first comparison').integer(0, count) : 0;
    for (let passed = 0; passed < skipped; passed += 1) cursor.next();
    return cursor;
  }

  #pauseOf({ attempts }: Turn): number {
    return Math.min(this.#intervalTicks, this.#firstTicks * 2 ** attempts);
  }

  #turnOf(regionId: number): Turn {
    return this.#turns.getOrInsertComputed(regionId, () => ({
      dueTick: this.#tick + this.#firstTicks,
      attempts: 0,
      begunTick: 0,
    }));
  }
}
