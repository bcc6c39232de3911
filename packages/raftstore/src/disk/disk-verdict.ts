import type { DiskPace } from './disk-pace.ts';

/** The dependencies of a verdict. */
export interface DiskVerdictOptions {
  readonly pace: DiskPace;
  readonly tickMs: number;
  /** A disk is sick when it has been in trouble for this long. An operation is slow from a fifth of this time. */
  readonly limitMs: number;
  /** The stores that share a region with this one. */
  readonly neighbours: () => ReadonlySet<number>;
  /** Asks a store for the pace of its disk. */
  readonly ask: (storeId: number) => void;
}

/** A disk is far slower than another if it takes so many times as long, and no longer so below the second ratio. */
const sickRatio = 10;
const wellRatio = 4;
/** The neighbours are asked from this long before the limit, so that they have made several probes by then. */
const askAheadMs = 700;
/** How often the neighbours are asked about a suspect disk. */
const suspectRoundMs = 200;
/** How often they are asked about a sick one. */
export const sickRoundMs = 1_000;
/** For how long an answer shows that a neighbour's disk is quick. */
const answerLifeMs = 1_000;
/** A suspicion ends after this many limits if the others are no quicker, since probes make slow disks slower still. */
const suspectLimits = 3;
/** For this long after that, only an operation that takes several times as long raises a new suspicion. */
const restMs = 15_000;
const restRatio = 3;
/** A sick disk is well after this long without trouble. The time doubles with each relapse within `relapseMs`, up to `mostCalmMs`. */
const leastCalmMs = 3_000;
const mostCalmMs = 24_000;
const relapseMs = 300_000;

type State =
  | { readonly name: 'well' }
  | { readonly name: 'suspect'; readonly sinceMs: number }
  | { readonly name: 'sick'; troubleAtMs: number };

/**
 * Decides whether one part of this store's disk is sick: it hangs or is slow, and half of the neighbours have shown in the meantime that theirs
 * are far quicker. A store that does not answer shows nothing, so disks that are all slow, or all hang, are not sick.
 *
 * While the disk is well, nothing is probed and nothing is sent. All times are counted in ticks.
 */
export class DiskVerdict {
  readonly #options: DiskVerdictOptions;
  readonly #slowMs: number;
  /** The latest answer of each neighbour since the suspicion began. */
  readonly #answers = new Map<number, { readonly paceMs: number; readonly atMs: number }>();
  #state: State = { name: 'well' };
  #nowMs = 0;
  #neighbours = 0;
  #nextRoundMs = 0;
  /** The pace at which the last suspicion was given up, and until when that pace counts as usual. */
  #usual = { paceMs: 0, untilMs: 0 };
  #calmMs = leastCalmMs;
  #recoveredAtMs = Number.NEGATIVE_INFINITY;

  constructor(options: DiskVerdictOptions) {
    this.#options = options;
    this.#slowMs = options.limitMs / 5;
  }

  get isSick(): boolean {
    return this.#state.name === 'sick';
  }

  /** Takes in a neighbour's answer. */
  hear(storeId: number, paceMs: number): void {
    if (this.#state.name !== 'well') this.#answers.set(storeId, { paceMs, atMs: this.#nowMs });
  }

  /** To be called after the tick of the pace. */
  tick(): void {
    this.#nowMs += this.#options.tickMs;
    const state = this.#state;
    if (state.name === 'well') this.#watch();
    else if (state.name === 'suspect') this.#examine(this.#nowMs - state.sinceMs);
    else this.#nurse(state);
  }

  #watch(): void {
    const { neighbours, pace } = this.#options;
    const usualMs = this.#nowMs < this.#usual.untilMs ? this.#usual.paceMs : 0;
    if (pace.waitMs < Math.max(this.#slowMs, restRatio * usualMs) || neighbours().size === 0) return;
    this.#state = { name: 'suspect', sinceMs: this.#nowMs - pace.waitMs };
    this.#answers.clear();
    this.#nextRoundMs = 0;
    pace.forgetProbes();
    void pace.probe();
  }

  #examine(troubleMs: number): void {
    const { limitMs, pace } = this.#options;
    const isSlow = pace.leastMs >= this.#slowMs;
    const hasProbed = pace.probedWaitMs !== undefined;
    if (hasProbed && !isSlow) {
      this.#state = { name: 'well' };
    } else if (troubleMs >= limitMs && isSlow && this.#areOthersQuick()) {
      const isRelapse = this.#nowMs - this.#recoveredAtMs < relapseMs;
      this.#calmMs = isRelapse ? Math.min(2 * this.#calmMs, mostCalmMs) : leastCalmMs;
      this.#state = { name: 'sick', troubleAtMs: this.#nowMs };
    } else if (troubleMs >= suspectLimits * limitMs && hasProbed && this.#areOthersSlow()) {
      this.#usual = { paceMs: pace.leastMs, untilMs: this.#nowMs + restMs };
      this.#state = { name: 'well' };
    } else {
      void pace.probe();
      if (troubleMs >= limitMs - askAheadMs) this.#askWhenDue(suspectRoundMs);
    }
  }

  #nurse(state: Extract<State, { name: 'sick' }>): void {
    const { pace } = this.#options;
    if (pace.leastMs >= this.#slowMs && !this.#areOthersSlow()) state.troubleAtMs = this.#nowMs;
    if (this.#nowMs - state.troubleAtMs >= this.#calmMs) {
      this.#recoveredAtMs = this.#nowMs;
      this.#state = { name: 'well' };
    } else if (this.#askWhenDue(sickRoundMs)) {
      void pace.probe();
    }
  }

  /** Returns whether a round of questions was due. */
  #askWhenDue(roundMs: number): boolean {
    if (this.#nowMs < this.#nextRoundMs) return false;
    this.#nextRoundMs = this.#nowMs + roundMs;
    const neighbours = this.#options.neighbours();
    this.#neighbours = neighbours.size;
    for (const storeId of neighbours) this.#options.ask(storeId);
    return true;
  }

  #areOthersQuick(): boolean {
    const ownMs = this.#options.pace.leastMs;
    const quick = [...this.#answers.values()].filter(
      ({ atMs, paceMs }) => this.#nowMs - atMs <= answerLifeMs && paceMs * sickRatio <= ownMs,
    );
    return quick.length > 0 && 2 * quick.length >= this.#neighbours;
  }

  /** Whether fewer than half of the neighbours were clearly quicker when they last answered. */
  #areOthersSlow(): boolean {
    const ownMs = this.#options.pace.leastMs;
    const quicker = [...this.#answers.values()].filter(({ paceMs }) => paceMs * wellRatio < ownMs);
    return quicker.length === 0 || 2 * quicker.length < this.#neighbours;
  }
}
