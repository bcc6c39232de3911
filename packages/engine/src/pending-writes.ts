import { keyText } from '@flotilla/region';
import { hasEnd } from './byte-order.ts';
import type { KeyRange } from './engine.ts';
import { defaultEngineLimits } from './engine-limits.ts';
import { OrderedKeys } from './ordered-keys.ts';
import { SortedBatch } from './sorted-batch.ts';
import type { OperationBatch, PendingOperation } from './write-batch.ts';

export type { PendingOperation };

interface NumberedOperation extends PendingOperation {
  /** The number of its batch; batches are counted from 1. Absent in the table of a prepared batch, which has no others. */
  readonly batch?: number;
}

/** The last operation on each key of some batches in a row. */
interface Table {
  readonly last: Map<string, NumberedOperation>;
  lastBatch: number;
  /** Made by the first scan. */
  ordered: OrderedKeys | undefined;
}

/** A batch of pages, which has a table to itself. */
interface SortedTable {
  readonly sorted: SortedBatch;
  readonly lastBatch: number;
}

/**
 * Writes that were handed in and are not in LevelDB yet: the last operation on each key. Every reader asks here first, so that a write is
 * seen from the moment of its call.
 *
 * Hash tables, because single keys are read often and ranges seldom: a sorted tree took three times as long. Batches enter a table when
 * somebody reads, since most of a follower's are in LevelDB before anybody does. No key is ever deleted from a table. Each write to LevelDB closes the newest
 * table, and a table goes as a whole with its last batch. A batch of ascending pages is searched as it is.
 */
export class PendingWrites {
  /** The newest first. */
  readonly #tables: (Table | SortedTable)[] = [];
  /** The table that takes further batches. */
  #open: Table | undefined;
  /** Batches that came since the last read, in their order. */
  readonly #unread: OperationBatch[] = [];
  #added = 0;
  #written = 0;
  readonly #keysPerSortedPage: number;

  constructor(keysPerSortedPage: number = defaultEngineLimits.keysPerSortedPage) {
    this.#keysPerSortedPage = keysPerSortedPage;
  }

  add(batch: OperationBatch): void {
    const last = batch.table();
    if (last === undefined) this.#unread.push(batch);
    else {
      this.#enter();
      this.#open = undefined;
      this.#tables.unshift({ last, lastBatch: this.#added + 1, ordered: undefined });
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
    let text: string | undefined;
    for (const table of this.#tables) {
      let operation: NumberedOperation | undefined;
      if ('sorted' in table) operation = table.sorted.get(key);
      else {
        text ??= keyText(key);
        operation = table.last.get(text);
      }
      if (operation !== undefined) return (operation.batch ?? table.lastBatch) > this.#written ? operation : undefined;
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
    for (const table of this.#tables.toReversed()) {
      if ('sorted' in table) {
        for (const range of ranges) for (const one of table.sorted.within(range)) found.set(keyText(one.key), one);
        continue;
      }
      const { last, lastBatch } = table;
      table.ordered ??= new OrderedKeys(last);
      for (const text of table.ordered.within(bounds)) {
        const operation = last.get(text) as NumberedOperation;
        if ((operation.batch ?? lastBatch) > this.#written) found.set(text, operation);
      }
    }
    return [...found.values()];
  }

  /** Enters in a table what has come since the last read. */
  #enter(): void {
    if (this.#unread.length === 0) return;
    let batch = this.#added - this.#unread.length;
    for (const unread of this.#unread) {
      batch += 1;
      const sorted = SortedBatch.of(unread.operations, this.#keysPerSortedPage);
      if (sorted === undefined) this.#enterInOpen(unread, batch);
      else {
        this.#open = undefined;
        this.#tables.unshift({ sorted, lastBatch: batch });
      }
    }
    this.#unread.length = 0;
  }

  #enterInOpen({ operations }: OperationBatch, batch: number): void {
    if (this.#open === undefined) {
      this.#open = { last: new Map(), lastBatch: 0, ordered: undefined };
      this.#tables.unshift(this.#open);
    }
    const { last } = this.#open;
    for (let position = 0; position < operations.length; position += 2) {
      const key = operations[position] as Uint8Array;
      last.set(keyText(key), { key, value: operations[position + 1], batch });
    }
    this.#open.lastBatch = batch;
  }
}
