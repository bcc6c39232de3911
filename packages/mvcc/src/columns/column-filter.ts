// Runs a condition over columns, one operator at a time. Each narrows a list of slots, as DuckDB's selection vectors do. The tests are those of
// the row path; a dictionary's value is tested once for all rows that have it.
import { type Condition, fieldTestOf, type PathCondition, timeOfLimit } from '@flotilla/txn-format';
import type { Chunk } from './chunk.ts';
import { type Column, dateCode, firstValueCode, numberCode } from './column.ts';
import type { ColumnSource } from './column-source.ts';
import { elementCellTestOf, looksIntoRecords, readingOf } from './element-cells.ts';
import { comparisonsIn } from './inner-condition.ts';

/** Has a query use a source, for so many comparisons of each field. The function that it returns gives the source's column in a chunk. */
export type UseColumn = (source: ColumnSource, comparisons?: number) => (chunk: Chunk) => Column;

/** The slots that meet a condition, in their order. None has an unusual cell. */
export type ColumnFilter = (chunk: Chunk, slots: Uint16Array) => Uint16Array;

const untested = 0;
const passes = 1;
const fails = 2;

/** Makes the filter of a condition, and has the query use the columns that the filter needs. */
export function columnFilterOf(condition: Condition, use: UseColumn): ColumnFilter {
  switch (condition.op) {
    case 'all': {
      const filters = condition.of.map((part) => columnFilterOf(part, use));
      return (chunk, slots) => filters.reduce((left, filter) => filter(chunk, left), slots);
    }
    case 'any': {
      const filters = condition.of.map((part) => columnFilterOf(part, use));
      const failing: ColumnFilter = (chunk, slots) =>
        filters.reduce((left, filter) => without(left, filter(chunk, left)), slots);
      return (chunk, slots) => without(slots, failing(chunk, slots));
    }
    case 'not': {
      const filter = columnFilterOf(condition.of, use);
      return (chunk, slots) => without(slots, filter(chunk, slots));
    }
    default: {
      const source = sourceOf(condition);
      const columnIn = use(source, comparisonsIn(condition));
      const test = source.type === 'elements' ? elementCellTestOf(condition) : fieldTestOf(condition);
      return (chunk, slots) => passing(columnIn(chunk), slots, test);
    }
  }
}

function sourceOf(condition: PathCondition): ColumnSource {
  if (looksIntoRecords(condition)) return { type: 'elements', ...readingOf(condition) };
  const { op, path } = condition;
  const isLimit = op === 'gt' || op === 'gte' || op === 'lt' || op === 'lte';
  return { type: isLimit && timeOfLimit(condition.field) !== undefined ? 'time' : 'field', path };
}

function passing(column: Column, slots: Uint16Array, test: (found: unknown) => boolean): Uint16Array {
  const { codes, numbers, values } = column;
  const passed = new Uint16Array(slots.length);
  const outcomes = new Uint8Array(values.length);
  // No test keeps its argument.
  const date = new Date(0);
  let count = 0;
  for (let at = 0; at < slots.length; at += 1) {
    const slot = slots[at] as number;
    const code = codes[slot] as number;
    let outcome = outcomes[code] as number;
    if (outcome === untested) {
      if (code === dateCode) date.setTime((numbers as Float64Array)[slot] as number);
      const cell = code === numberCode ? (numbers as Float64Array)[slot] : code === dateCode ? date : values[code];
      outcome = test(cell) ? passes : fails;
      if (code >= firstValueCode) outcomes[code] = outcome;
    }
    // A branch here would be mispredicted for every other row.
    passed[count] = slot;
    count += outcome & passes;
  }
  return passed.subarray(0, count);
}

/** `some` are among `slots`, in the same order. */
function without(slots: Uint16Array, some: Uint16Array): Uint16Array {
  if (some.length === 0) return slots;
  const rest = new Uint16Array(slots.length - some.length);
  for (let at = 0, next = 0; at < slots.length; at += 1) {
    if (next < some.length && slots[at] === some[next]) next += 1;
    else rest[at - next] = slots[at] as number;
  }
  return rest;
}
