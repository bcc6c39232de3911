import type { schedulerpb } from '@flotilla/protocol';
import type { LatencyHistogram } from './latency-histogram.ts';

/** The latencies of a store's stages since they were last taken, for the store's heartbeats. */
export class RecentLatencies {
  readonly #stages: Readonly<Record<string, LatencyHistogram>>;
  readonly #told = new Map<string, { readonly count: number; readonly totalMs: number }>();

  constructor(stages: Readonly<Record<string, LatencyHistogram>>) {
    this.#stages = stages;
  }

  /** The mean of each stage in microseconds; a stage that did nothing is left out. */
  take(): schedulerpb.RecordPair[] {
    return Object.entries(this.#stages).flatMap(([key, histogram]) => {
      const { count, totalMs } = histogram;
      const told = this.#told.get(key) ?? { count: 0, totalMs: 0 };
      this.#told.set(key, { count, totalMs });
      if (count === told.count) return [];
      return [{ key, value: Math.round((1000 * (totalMs - told.totalMs)) / (count - told.count)) }];
    });
  }
}
