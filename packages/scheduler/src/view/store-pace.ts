import type { schedulerpb } from '@flotilla/protocol';
import type { Clock } from '@flotilla/runtime';

/** The latencies by which a store is judged: the mean time of its synced writes, and that of commands in its mailbox. */
const stages = ['sync', 'propose'] as const;

/** A store is slow when it takes so many times as long as the others, twice in a row, and fast again below the second figure. */
const slowRatio = 4;
const fastRatio = 2;
const slowReports = 2;
/** A slow store recovers only after this many good reports, since a disk that struggles has good moments. */
const fastReports = 5;
/** Below this many microseconds a difference is noise that nobody notices. */
const noticeableUs = 2000;
/** A store that reports nothing for so long has done nothing to be judged by. */
const currentMs = 60_000;

interface Pace {
  /** Microseconds by stage, smoothed. */
  readonly means: Map<string, number>;
  reportedAtMs: number;
  isSlow: boolean;
  /** Reports in a row that speak for the other state. */
  contrary: number;
}

/** Which stores are clearly slower than the others, by what they report of themselves. */
export class StorePace {
  readonly #clock: Clock;
  readonly #stores = new Map<number, Pace>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Takes in the latencies of a store's heartbeat. */
  observe({ storeId, opLatencies }: schedulerpb.StoreStats): void {
    if (opLatencies.length === 0) return;
    const pace = this.#stores.get(storeId) ?? { means: new Map(), reportedAtMs: 0, isSlow: false, contrary: 0 };
    this.#stores.set(storeId, pace);
    pace.reportedAtMs = this.#clock.monotonicMs();
    for (const { key, value } of opLatencies) pace.means.set(key, ((pace.means.get(key) ?? value) + value) / 2);
    const ratio = Math.max(...stages.map((stage) => this.#ratioOf(storeId, pace, stage)));
    const speaksAgainst = pace.isSlow ? ratio <= fastRatio : ratio >= slowRatio;
    pace.contrary = speaksAgainst ? pace.contrary + 1 : 0;
    if (pace.contrary < (pace.isSlow ? fastReports : slowReports)) return;
    pace.isSlow = !pace.isSlow;
    pace.contrary = 0;
  }

  isSlow(storeId: number): boolean {
    return this.#stores.get(storeId)?.isSlow === true;
  }

  /** How many times as long as the others a store takes; 1 where too few others are known to compare it with. */
  #ratioOf(storeId: number, pace: Pace, stage: string): number {
    const mine = pace.means.get(stage) ?? 0;
    if (mine < noticeableUs) return 1;
    const others: number[] = [];
    for (const [otherId, other] of this.#stores) {
      const mean = other.means.get(stage);
      const isCurrent = this.#clock.monotonicMs() - other.reportedAtMs < currentMs;
      if (otherId !== storeId && isCurrent && mean !== undefined) others.push(mean);
    }
    if (others.length < 2) return 1;
    const median = others.sort((left, right) => left - right)[others.length >> 1] as number;
    return mine / Math.max(1, median);
  }
}
