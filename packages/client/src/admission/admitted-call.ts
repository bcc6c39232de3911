import type { Destination } from './workload.ts';

/** A call that has passed admission. */
export class AdmittedCall {
  readonly weight: number;
  /** When the call's time began to run, by the monotonic clock, if the call has had to wait. */
  sinceMs: number | undefined;
  /** How long the call has waited. */
  waitedMs = 0;
  /** The destination behind whose stuck requests the call has waited. */
  wasStuckAt: Destination | undefined;
  /** May be set by the call's work, to choose the error of a failure. */
  explainer: { explainFailure(error: unknown, waitedMs: number): unknown } | undefined;

  constructor(weight: number) {
    this.weight = weight;
  }
}
