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
/**
 * A store that recovers within this many reports was most likely slowed by the load of its leaders, which slows the next store just as much.
 * For `waryMs` after that only syncs count, and they have to be slow in `warySlowReports` reports in a row.
 */
const briefReports = 15;
const waryMs = 600_000;
const warySlowReports = 10;

interface Latencies {
  /** Microseconds by stage, smoothed. */
  readonly means: Map<string, number>;
  reportedAtMs: number;
  isSlow: boolean;
  /** Reports in a row that speak for the other state. */
  contrary: number;
  /** Reports since the store last changed its state. */
  reports: number;
}

/** Which stores are clearly slower than the others, by what they report of themselves. */
export class SlowStores {
  readonly #clock: Clock;
  readonly #stores = new Map<number, Latencies>();
  #waryUntilMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Takes in the latencies of a store's heartbeat. While `isLoadBalanced`, a busy store is relieved by its load, and is judged warily here. */
  observe({ storeId, opLatencies }: schedulerpb.StoreStats, isLoadBalanced = false): void {
    if (opLatencies.length === 0) return;
    const latencies = this.#stores.getOrInsertComputed(storeId, () => ({
      means: new Map(),
      reportedAtMs: 0,
      isSlow: false,
      contrary: 0,
      reports: 0,
    }));
    latencies.reportedAtMs = this.#clock.monotonicMs();
    for (const { key, value } of opLatencies)
      latencies.means.set(key, ((latencies.means.get(key) ?? value) + value) / 2);
    // A store without commands reports no time in the mailbox, and its last figure says nothing about the present.
    if (!opLatencies.some(({ key }) => key === 'propose')) latencies.means.delete('propose');
    latencies.reports += 1;
    const isWary = isLoadBalanced || latencies.reportedAtMs < this.#waryUntilMs;
    const judged = isWary ? ['sync'] : stages;
    const ratio = Math.max(...judged.map((stage) => this.#ratioOf(storeId, latencies, stage)));
    const speaksAgainst = latencies.isSlow ? ratio <= fastRatio : ratio >= slowRatio;
    latencies.contrary = speaksAgainst ? latencies.contrary + 1 : 0;
    if (latencies.contrary < (latencies.isSlow ? fastReports : isWary ? warySlowReports : slowReports)) return;
    if (latencies.isSlow && latencies.reports <= briefReports) this.#waryUntilMs = latencies.reportedAtMs + waryMs;
    latencies.isSlow = !latencies.isSlow;
    latencies.contrary = 0;
    latencies.reports = 0;
  }

  isSlow(storeId: number): boolean {
    return this.#stores.get(storeId)?.isSlow === true;
  }

  /** How many times as long as the others a store takes; 1 where too few others are known to compare it with. */
  #ratioOf(storeId: number, latencies: Latencies, stage: string): number {
    const mine = latencies.means.get(stage) ?? 0;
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
