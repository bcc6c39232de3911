import type { DiskLatency } from './disk-latency.ts';

/** The dependencies of a verdict. */
export interface DiskVerdictOptions {
  readonly latency: DiskLatency;
  readonly tickMs: number;
  /** A disk is sick when it has been in trouble for this long. An operation is slow from a fifth of this time. */
  readonly limitMs: number;
  /** The stores that share a region with this one. */
  readonly neighbours: () => ReadonlySet<number>;
  /** Asks a store for the latency of its disk. */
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
  readonly #answers = new Map<number, { readonly latencyMs: number; readonly atMs: number }>();
  #state: State = { name: 'well' };
  #nowMs = 0;
  #neighbours = 0;
  #nextRoundMs = 0;
  /** The latency at which the last suspicion was given up, and until when that latency counts as usual. */
  #usual = { latencyMs: 0, untilMs: 0 };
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
  hear(storeId: number, latencyMs: number): void {
    if (this.#state.name !== 'well') this.#answers.set(storeId, { latencyMs, atMs: this.#nowMs });
  }

  /** To be called after the tick of the latency. */
  tick(): void {
    this.#nowMs += this.#options.tickMs;
    const state = this.#state;
    if (state.name === 'well') this.#watch();
    else if (state.name === 'suspect') this.#examine(this.#nowMs - state.sinceMs);
    else this.#nurse(state);
  }

  #watch(): void {
    const { neighbours, latency } = this.#options;
    const usualMs = this.#nowMs < this.#usual.untilMs ? this.#usual.latencyMs : 0;
    if (latency.waitMs < Math.max(this.#slowMs, restRatio * usualMs) || neighbours().size === 0) return;
    this.#state = { name: 'suspect', sinceMs: this.#nowMs - latency.waitMs };
    this.#answers.clear();
    this.#nextRoundMs = 0;
    latency.forgetProbes();
    void latency.probe();
  }

  #examine(troubleMs: number): void {
    const { limitMs, latency } = this.#options;
    const isSlow = latency.leastMs >= this.#slowMs;
    const hasProbed = latency.probedWaitMs !== undefined;
    if (hasProbed && !isSlow) {
      this.#state = { name: 'well' };
    } else if (troubleMs >= limitMs && isSlow && this.#areOthersQuick()) {
      const isRelapse = this.#nowMs - this.#recoveredAtMs < relapseMs;
      this.#calmMs = isRelapse ? Math.min(2 * this.#calmMs, mostCalmMs) : leastCalmMs;
      this.#state = { name: 'sick', troubleAtMs: this.#nowMs };
    } else if (troubleMs >= suspectLimits * limitMs && hasProbed && this.#areOthersSlow()) {
      this.#usual = { latencyMs: latency.leastMs, untilMs: this.#nowMs + restMs };
      this.#state = { name: 'well' };
    } else {
      void latency.probe();
      if (troubleMs >= limitMs - askAheadMs) this.#askWhenDue(suspectRoundMs);
    }
  }

  #nurse(state: Extract<State, { name: 'sick' }>): void {
    const { latency } = this.#options;
    if (latency.leastMs >= this.#slowMs && !this.#areOthersSlow()) state.troubleAtMs = this.#nowMs;
    if (this.#nowMs - state.troubleAtMs >= this.#calmMs) {
      this.#recoveredAtMs = this.#nowMs;
      this.#state = { name: 'well' };
    } else if (this.#askWhenDue(sickRoundMs)) {
      void latency.probe();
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
    const ownMs = this.#options.latency.leastMs;
    const quick = [...this.#answers.values()].filter(
      ({ atMs, latencyMs }) => this.#nowMs - atMs <= answerLifeMs && latencyMs * sickRatio <= ownMs,
    );
    return quick.length > 0 && 2 * quick.length >= this.#neighbours;
  }

  /** Whether fewer than half of the neighbours were clearly quicker when they last answered. */
  #areOthersSlow(): boolean {
    const ownMs = this.#options.latency.leastMs;
    const quicker = [...this.#answers.values()].filter(({ latencyMs }) => latencyMs * wellRatio < ownMs);
    return quicker.length === 0 || 2 * quicker.length < this.#neighbours;
  }
}
