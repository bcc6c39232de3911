import { type Runtime, repeat } from '@flotilla/runtime';

/** The shares of a core that this store and its neighbours get when they ask for a whole one. */
export interface CpuShares {
  readonly own: number;
  readonly others: number;
}

/** The dependencies of a verdict. */
export interface CpuVerdictOptions {
  readonly runtime: Pick<Runtime, 'clock' | 'timers'>;
  /** Probes this process and its neighbours at the same time. */
  readonly compare: () => Promise<CpuShares>;
  /** Probes this process alone. */
  readonly probe: (isBlocking: boolean) => Promise<number>;
  /** Hears the shares of each round while the store is starved, and `undefined` when it no longer is. */
  readonly onVerdict: (shares: CpuShares | undefined) => void;
  readonly signal: AbortSignal;
}

/** A store is starved if it gets at most this share of a core and the others get so many times as much, on average over some rounds. */
const starvedShare = 0.3;
const starvedRatio = 3;
const examinedRounds = 3;
/** A store is well with this share, or if the others get less than so many times as much. */
const wellShare = 0.5;
const wellRatio = 2;
/** Probes take CPU time that may be short everywhere, so a suspicion that has failed is followed by a rest. */
const restMs = 20_000;
/** The pause between the rounds of a starved store. Only some of them cost the neighbours a probe. */
export const starvedRoundMs = 5_000;
const roundsPerComparison = 6;
/** The good rounds in a row that end a starvation. They double with each relapse within `relapseMs`. */
const leastCalmRounds = 2;
const mostCalmRounds = 32;
const relapseMs = 600_000;

/**
 * Decides whether a store that was held up is starved of CPU time. What a process uses says nothing of what it could get, so all ask for a
 * whole core at the same time. Nodes on one loaded machine, or under equal quotas, then get about the same, whichever of them is busy. And a
 * starved store stays so when it has handed over and has little to do, so that leaders do not come back.
 */
export class CpuVerdict {
  readonly #options: CpuVerdictOptions;
  #calmRounds = leastCalmRounds;
  #recoveredAtMs = Number.NEGATIVE_INFINITY;

  constructor(options: CpuVerdictOptions) {
    this.#options = options;
  }

  /** Follows a suspicion until the store is well, and another may be raised. Rejects when the signal aborts. */
  async follow(): Promise<void> {
    const { onVerdict, runtime, signal } = this.#options;
    const shares = await this.#examine();
    if (shares === undefined) return runtime.timers.sleep(restMs, signal);
    const isRelapse = runtime.clock.monotonicMs() - this.#recoveredAtMs < relapseMs;
    this.#calmRounds = isRelapse ? Math.min(2 * this.#calmRounds, mostCalmRounds) : leastCalmRounds;
    await this.#awaitRecovery(shares);
    this.#recoveredAtMs = runtime.clock.monotonicMs();
    onVerdict(undefined);
  }

  async #examine(): Promise<CpuShares | undefined> {
    const { compare, probe } = this.#options;
    const mean = { own: 0, others: 0 };
    for (let round = 1; round <= examinedRounds; round += 1) {
      const { others, own } = await compare();
      mean.own += (own - mean.own) / round;
      mean.others += (others - mean.others) / round;
      if (isWell(mean)) return undefined;
    }
    if (mean.own > starvedShare || mean.others < starvedRatio * mean.own) return undefined;
    // Reads that wait for the disk on this thread lower its share too, and would follow the leaders to any store. This probe lets none begin.
    return isWell({ ...mean, own: await probe(true) }) ? undefined : mean;
  }

  async #awaitRecovery(first: CpuShares): Promise<void> {
    const { compare, onVerdict, probe, runtime, signal } = this.#options;
    let [latest, lastBad] = [first, first];
    let [round, calmRounds] = [0, 0];
    onVerdict(first);
    await repeat(runtime, { firstPauseMs: starvedRoundMs, pauseMs: starvedRoundMs, signal }, async () => {
      round += 1;
      latest = round % roundsPerComparison === 0 ? await compare() : { ...latest, own: await probe(false) };
      calmRounds = isWell(latest) ? calmRounds + 1 : 0;
      if (calmRounds >= this.#calmRounds) return 'done';
      if (calmRounds === 0) lastBad = latest;
      return onVerdict(lastBad);
    });
    signal.throwIfAborted();
  }
}

function isWell({ others, own }: CpuShares): boolean {
  return own >= wellShare || others <= wellRatio * own;
}
