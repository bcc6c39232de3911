import { runSteps, type TimeSlice } from '@flotilla/runtime';
import type { PushdownSelection } from '@flotilla/txn-format';
import type { Selection } from '../steps/scan.ts';
import { PacedCondition } from './paced-condition.ts';

const noBytes = new Uint8Array(0);

/** Carries out the order of a pushdown scan, in slices of time. A worker thread serves nobody else, and has no `slice`. */
export class PacedSelection implements Selection {
  readonly order: PushdownSelection;
  readonly needsValues: boolean;
  readonly #slice: TimeSlice | undefined;
  readonly #condition: PacedCondition | undefined;

  constructor(order: PushdownSelection, slice: TimeSlice | undefined) {
    this.order = order;
    this.needsValues = order.needsValues;
    this.#slice = slice;
    this.#condition = slice && order.needsValues ? new PacedCondition(order.where, slice) : undefined;
  }

  get isFull(): boolean {
    return this.order.isFull;
  }

  prepare(key: Uint8Array, stored: Uint8Array): Promise<void> | undefined {
    return this.#condition?.prepare(key, stored);
  }

  /** @throws {RowWorkError} */
  takes(key: Uint8Array, stored: Uint8Array): boolean {
    return this.order.takes(key, stored, this.#condition?.verdict());
  }

  /** Empty unless the order has totals. @throws {RowWorkError} */
  async encodedTotals(): Promise<Uint8Array> {
    const steps = this.order.totals?.encodeInSteps();
    if (steps === undefined) return noBytes;
    return this.#slice === undefined ? runSteps(steps) : await this.#slice.run(steps);
  }
}
