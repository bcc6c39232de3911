import { Buffer } from 'node:buffer';
import type { OperatorStep } from '@flotilla/scheduler-client';
import { decodeJson, encodeJson, layoutKeys, orderRange } from '../data-layout.ts';
import type { DurableWriter } from '../durable-writer.ts';
import { SerialRunner } from '../serial-runner.ts';
import type { StateReader } from '../state-storage.ts';
import type { ScheduledOperator } from './running-operator.ts';

/** A step as JSON has it: keys are hexadecimal text. */
type StoredStep =
  | Exclude<OperatorStep, { readonly type: 'splitRegion' }>
  | { readonly type: 'splitRegion'; readonly keys: readonly string[]; readonly version: number };

/** An order as it is stored; `untilMs` is when its time is up by the wall clock. */
interface StoredOrder {
  readonly operator: Omit<ScheduledOperator, 'steps'>;
  readonly steps: readonly StoredStep[];
  readonly untilMs: number;
}

/** Persists unfinished manual orders, so that they continue after a restart or a change of leader. */
export class KeptOrders {
  readonly #writer: DurableWriter;
  readonly #writes = new SerialRunner();
  /** The ids of the orders by their regions. */
  readonly #kept = new Map<number, number>();

  constructor(writer: DurableWriter) {
    this.#writer = writer;
  }

  /** The orders whose time is not up at `nowMs`. @throws {SchedulerDataError} with code `schedulerDataCorrupted`. */
  async load(reader: StateReader, nowMs: number): Promise<ScheduledOperator[]> {
    const operators: ScheduledOperator[] = [];
    for await (const pairs of reader.iterate(orderRange)) {
      for (const { value } of pairs) {
        const { operator, steps, untilMs } = decodeJson(value, 'an order') as StoredOrder;
        this.#kept.set(operator.regionId, operator.id);
        if (untilMs > nowMs) operators.push({ ...operator, steps: steps.map(fromStoredStep) });
        else this.release(operator);
      }
    }
    return operators;
  }

  /** Resolves once the order is durable. @throws as `DurableWriter.write` does. */
  keep(operator: ScheduledOperator, nowMs: number): Promise<void> {
    this.#kept.set(operator.regionId, operator.id);
    const { steps, ...rest } = operator;
    const order: StoredOrder = {
      operator: rest,
      steps: steps.map(toStoredStep),
      untilMs: nowMs + operator.timeoutMs,
    };
    return this.#writes.run(() =>
      this.#writer.write((batch) => batch.put(layoutKeys.order(operator.regionId), encodeJson(order))),
    );
  }

  /** Forgets an operator that has ended, if it was kept. */
  release({ id, regionId }: Pick<ScheduledOperator, 'id' | 'regionId'>): void {
    if (this.#kept.get(regionId) !== id) return;
    this.#kept.delete(regionId);
    this.#writes
      .run(async () => {
        // A newer order has the same key.
        if (!this.#kept.has(regionId)) await this.#writer.write((batch) => batch.delete(layoutKeys.order(regionId)));
      })
      // What stays is judged by the region's next report, and ends again.
      .catch(() => {});
  }

  /** Resolves once nothing is being written. */
  flush(): Promise<void> {
    return this.#writes.run(async () => {});
  }
}

function toStoredStep(step: OperatorStep): StoredStep {
  if (step.type !== 'splitRegion') return step;
  return { ...step, keys: step.keys.map((key) => Buffer.from(key).toString('hex')) };
}

function fromStoredStep(step: StoredStep): OperatorStep {
  if (step.type !== 'splitRegion') return step;
  return { ...step, keys: step.keys.map((key) => Buffer.from(key, 'hex')) };
}
