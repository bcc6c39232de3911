import type { Clock } from '@flotilla/runtime';
import type { OutlierRules } from '../registry-options.ts';

/** Source: the defaults of Envoy's outlier detection, but for the share. */
export const defaultOutlierRules: OutlierRules = Object.freeze({
  consecutiveFailures: 5,
  baseEjectionMs: 30_000,
  maxEjectionMs: 300_000,
  maxEjectedShare: 0.5,
});

interface Record {
  failures: number;
  ejections: number;
  ejectedUntilMs: number;
}

/** Detects instances whose calls on this channel fail repeatedly. */
export class OutlierDetector {
  readonly #rules: OutlierRules;
  readonly #clock: Clock;
  #records = new Map<string, Record>();

  constructor(rules: OutlierRules, clock: Clock) {
    this.#rules = rules;
    this.#clock = clock;
  }

  /** Forgets all instances but these. */
  keep(ids: readonly string[]): void {
    const kept = new Map<string, Record>();
    for (const id of ids) kept.set(id, this.#records.get(id) ?? { failures: 0, ejections: 0, ejectedUntilMs: 0 });
    this.#records = kept;
  }

  isEjected(id: string): boolean {
    return (this.#records.get(id)?.ejectedUntilMs ?? 0) > this.#clock.monotonicMs();
  }

  /** A call of the instance has ended. */
  record(id: string, isFailure: boolean): void {
    const record = this.#records.get(id);
    if (record === undefined) return;
    if (!isFailure) {
      record.failures = 0;
      record.ejections = Math.max(0, record.ejections - (this.isEjected(id) ? 0 : 1));
      return;
    }
    record.failures += 1;
    if (record.failures < this.#rules.consecutiveFailures || this.isEjected(id) || !this.#mayEject()) return;
    const { baseEjectionMs, maxEjectionMs } = this.#rules;
    record.ejections += 1;
    record.failures = 0;
    record.ejectedUntilMs = this.#clock.monotonicMs() + Math.min(baseEjectionMs * record.ejections, maxEjectionMs);
  }

  #mayEject(): boolean {
    const ejected = [...this.#records.keys()].filter((id) => this.isEjected(id)).length;
    return ejected + 1 <= this.#rules.maxEjectedShare * this.#records.size;
  }
}
