import { keyText } from '@flotilla/region';
import { hasEnd } from './byte-order.ts';
import type { KeyRange } from './engine.ts';
import type { OperationBatch, PendingOperation } from './write-batch.ts';

export type { PendingOperation };

interface NumberedOperation extends PendingOperation {
  /** The number of its batch; batches are counted from 1. Absent in the table of a prepared batch, which has no others. */
  readonly batch?: number;
}

/** A range by the `keyText` of its bounds. */
interface TextRange {
  readonly start: string;
  readonly end: string | undefined;
}

/** The last operation on each key of some batches in a row. */
interface Table {
  readonly last: Map<string, NumberedOperation>;
  lastBatch: number;
}

/**
 * Writes that were handed in and are not in LevelDB yet: the last operation on each key. Every reader asks here first, so that a write is
 * seen from the moment of its call.
 *
 * Hash tables, because single keys are read often and ranges seldom: a sorted tree took three times as long. Batches enter a table when
 * somebody reads, since most of a follower's are in LevelDB before anybody does. No key is ever deleted from a table. Each write to LevelDB closes the newest
 * table, and a table goes as a whole with its last batch.
 */
export class PendingWrites {
  /** The newest first. */
  readonly #tables: Table[] = [];
  /** The table that takes further batches. */
  #open: Table | undefined;
  /** Batches that came since the last read, in their order. */
  readonly #unread: OperationBatch[] = [];
  #added = 0;
  #written = 0;

  add(batch: OperationBatch): void {
    const last = batch.table();
    if (last === undefined) this.#unread.push(batch);
    else {
      this.#enter();
      this.#open = undefined;
      this.#tables.unshift({ last, lastBatch: this.#added + 1 });
    }
    this.#added += 1;
  }

  /** Notes that the oldest `count` batches are in LevelDB. */
  written(count: number): void {
    this.#open = undefined;
    this.#written += count;
    while ((this.#tables.at(-1)?.lastBatch ?? Number.POSITIVE_INFINITY) <= this.#written) this.#tables.pop();
    this.#unread.splice(0, Math.max(0, this.#unread.length - (this.#added - this.#written)));
  }

  get(key: Uint8Array): PendingOperation | undefined {
    this.#enter();
    if (this.#tables.length === 0) return undefined;
    const text = keyText(key);
    for (const { last, lastBatch } of this.#tables) {
      const operation = last.get(text);
      if (operation !== undefined) return (operation.batch ?? lastBatch) > this.#written ? operation : undefined;
    }
    return undefined;
  }

  /** The last operations on the keys of some ranges, in no order. */
  within(ranges: readonly KeyRange[]): PendingOperation[] {
    this.#enter();
    if (this.#tables.length === 0) return [];
    const bounds = ranges.map(({ start, end }) => ({
      start: keyText(start),
      end: hasEnd(end) ? keyText(end) : undefined,
    }));
    const found = new Map<string, PendingOperation>();
    for (const { last, lastBatch } of this.#tables.toReversed()) {
      // Every scan passes all pending keys here, so the loop makes no object for a key.
      for (const text of last.keys()) {
        if (!isWithin(text, bounds)) continue;
        const operation = last.get(text) as NumberedOperation;
        if ((operation.batch ?? lastBatch) > this.#written) found.set(text, operation);
      }
    }
    return [...found.values()];
  }

  /** Enters in a table what has come since the last read. */
  #enter(): void {
    if (this.#unread.length === 0) return;
    if (this.#open === undefined) {
      this.#open = { last: new Map(), lastBatch: 0 };
      this.#tables.unshift(this.#open);
    }
    const { last } = this.#open;
    let batch = this.#added - this.#unread.length;
    for (const { operations } of this.#unread) {
      batch += 1;
      for (let position = 0; position < operations.length; position += 2) {
        const key = operations[position] as Uint8Array;
        last.set(keyText(key), { key, value: operations[position + 1], batch });
      }
    }
    this.#open.lastBatch = batch;
    this.#unread.length = 0;
  }
}

function isWithin(text: string, bounds: readonly TextRange[]): boolean {
  for (let at = 0; at < bounds.length; at += 1) {
    const { end, start } = bounds[at] as TextRange;
    if (text >= start && (end === undefined || text < end)) return true;
  }
  return false;
}
