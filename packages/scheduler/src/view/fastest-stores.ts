import type { schedulerpb } from '@flotilla/protocol';
import type { Clock } from '@flotilla/runtime';

/** A store joins the fastest within the first ratio to the best delay, and leaves them beyond the second. */
const joinRatio = 1.5;
const leaveRatio = 2;
/** Below this many microseconds a difference is noise that nobody notices. */
const noticeableUs = 1000;
/** A verdict changes only when all reports of this time, and at least so many, speak against it. */
const lastingMs = 30_000;
const lastingReports = 3;
/** A store that reports no sync for so long is no measure for the others. */
const currentMs = 60_000;
/**
 * A store that is quick again so soon after it has left the fastest was slowed by its leaders, and would be again. It is then judged by that
 * delay for `firstHoldMs`, and four times as long after each repetition.
 */
const briefMs = 90_000;
const firstHoldMs = 600_000;
const longestHoldMs = 86_400_000;

interface Standing {
  /** The mean time of a synced write in microseconds, smoothed. */
  delayUs: number;
  readonly firstReportAtMs: number;
  reportedAtMs: number;
  isFastest: boolean | undefined;
  /** The reports in a row that speak for another verdict. */
  contrary: { readonly isFastest: boolean; readonly sinceMs: number; reports: number } | undefined;
  /** Set from the moment when the store has left the fastest until it has been quick again. */
  left: { readonly atMs: number; readonly delayUs: number } | undefined;
  held: { readonly untilMs: number; readonly forMs: number; readonly delayUs: number } | undefined;
}

/** Which stores are about as fast as the best. They are judged by their syncs, since followers make as many as leaders do. */
export class FastestStores {
  readonly #clock: Clock;
  readonly #startedAtMs: number;
  readonly #stores = new Map<number, Standing>();

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#startedAtMs = clock.monotonicMs();
  }

  /** Takes in the latencies of a store's heartbeat. */
  observe({ storeId, opLatencies }: schedulerpb.StoreStats): void {
    const syncUs = opLatencies.find(({ key }) => key === 'sync')?.value;
    if (syncUs === undefined) return;
    const nowMs = this.#clock.monotonicMs();
    const store = this.#stores.getOrInsertComputed(storeId, () => ({
      ...{ delayUs: syncUs, firstReportAtMs: nowMs, reportedAtMs: nowMs, isFastest: undefined },
      ...{ contrary: undefined, left: undefined, held: undefined },
    }));
    store.delayUs = (store.delayUs + syncUs) / 2;
    store.reportedAtMs = nowMs;
    holdIfRelieved(store, nowMs);
    const current = this.#stores.values().filter(({ reportedAtMs }) => nowMs - reportedAtMs < currentMs);
    const bestUs = Math.min(...current.map((each) => judgedDelayOf(each, nowMs)));
    const ratio = store.isFastest === true ? leaveRatio : joinRatio;
    const isFastest = judgedDelayOf(store, nowMs) <= ratio * (bestUs + noticeableUs);
    if (isFastest === store.isFastest) {
      store.contrary = undefined;
      return;
    }
    if (store.contrary?.isFastest !== isFastest) store.contrary = { isFastest, sinceMs: nowMs, reports: 0 };
    store.contrary.reports += 1;
    if (store.contrary.reports < lastingReports || nowMs - store.contrary.sinceMs < lastingMs) return;
    store.isFastest = isFastest;
    store.contrary = undefined;
    store.left = isFastest ? undefined : { atMs: nowMs, delayUs: store.delayUs };
  }

  /** `undefined` while the first verdict is awaited, so that a new leader of the scheduler does not undo what the last one has done. */
  isFastest(storeId: number): boolean | undefined {
    const store = this.#stores.get(storeId);
    if (store?.isFastest !== undefined) return store.isFastest;
    return this.#clock.monotonicMs() - (store?.firstReportAtMs ?? this.#startedAtMs) < 2 * lastingMs
      ? undefined
      : false;
  }
}

function holdIfRelieved(store: Standing, nowMs: number): void {
  const { held, left } = store;
  if (left === undefined || joinRatio * store.delayUs > left.delayUs) return;
  store.left = undefined;
  if (nowMs - left.atMs > briefMs) return;
  const forMs = held === undefined ? firstHoldMs : Math.min(longestHoldMs, 4 * held.forMs);
  store.held = { untilMs: nowMs + forMs, forMs, delayUs: left.delayUs };
}

function judgedDelayOf({ delayUs, held }: Standing, nowMs: number): number {
  return held !== undefined && nowMs < held.untilMs ? Math.max(delayUs, held.delayUs) : delayUs;
}
