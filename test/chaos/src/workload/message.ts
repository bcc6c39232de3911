import type { OrdersOutcome } from '@flotilla/orders';

/** The options of the workload. */
export interface WorkloadOptions {
  readonly schedulerAddress: string;
  readonly seed: number;
  /** Clients that put, get and delete, each one operation at a time. */
  readonly clients: number;
  /** Operations of all clients in a second, when nothing is in the way. */
  readonly rate: number;
  /** Terminals of the order-entry application. */
  readonly terminals: number;
  readonly historyPath: string;
}

/** A message from the run to the workload. */
export type WorkloadOrder =
  | { readonly type: 'start'; readonly options: WorkloadOptions }
  /** Stop; read everything once more first, when asked to. */
  | { readonly type: 'finish'; readonly readsAll: boolean };

/** Counts of the operations that have ended so far. */
export interface WorkloadProgress {
  readonly ok: number;
  readonly failed: number;
  readonly unknown: number;
  /** When the last write was acknowledged, by `wallMs`; 0 before the first. */
  readonly ackedAtMs: number;
}

/** The transactions of the order-entry application by their outcome, and the consistency conditions that were broken. */
export interface OrdersRecord extends Readonly<Record<OrdersOutcome, number>> {
  readonly faults: readonly string[];
}

/** How the workload has ended. */
export interface WorkloadEnd {
  /** Why the last reads are not in the history though they were asked for. */
  readonly complaint: string | undefined;
  readonly orders: OrdersRecord;
}

/** A message from the workload to the run. */
export type WorkloadReport =
  /** The origin of the history's times, by `wallMs`. */
  | { readonly type: 'started'; readonly originMs: number }
  | { readonly type: 'progress'; readonly progress: WorkloadProgress }
  /** A client said something that its contract does not allow. */
  | { readonly type: 'oddity'; readonly text: string }
  /** The history is complete. */
  | { readonly type: 'finished'; readonly end: WorkloadEnd };

/** Milliseconds since the Unix epoch that never go back and that all processes of a machine share. */
export function wallMs(): number {
  return performance.timeOrigin + performance.now();
}
