// The cells for a condition that looks into objects, such as `has({ sku, count })`. A cell has only the fields that the condition names: those of
// the first element, then those of the second, in one array. So conditions that differ in their arguments share a column.
import { type Condition, fieldTestOf, type PathCondition, valueReaders } from '@flotilla/txn-format';
import { unusual } from './column.ts';
import { elementsOf, type InnerCondition, isInner, readerOfPart, takesElement, testsIn } from './inner-condition.ts';

/** What a condition reads, without its arguments. Plain data. */
export interface Reading {
  /** Missing for a comparison. */
  readonly op?: InnerCondition['op'];
  readonly path: string;
  /** What `has` or `record` reads of each element. */
  readonly parts?: readonly Reading[];
}

/** A cell of more fields is too large anyway. */
const maxFields = 256;

/** Whether a condition needs more than a column of its path holds. */
export function looksIntoRecords(condition: PathCondition): boolean {
  if (!isInner(condition)) return false;
  return condition.op === 'record' || testsIn(condition.of).some((part) => part.path !== '' || looksIntoRecords(part));
}

/** The same for all conditions that need the same cells. */
export function readingOf(condition: PathCondition): Reading {
  const { op, path } = condition;
  if (!isInner(condition)) return { path };
  const parts = new Map(
    testsIn(condition.of)
      .map(readingOf)
      .map((part) => [JSON.stringify(part), part]),
  );
  return { op: op as InnerCondition['op'], path, parts: parts.size === 0 ? [{ path: '' }] : [...parts.values()] };
}

/** Makes the function that returns the cell of a decoded value. */
export function elementCellReaderOf(reading: Reading): (value: unknown) => unknown {
  return cellReaderOf(reading, valueReaders(reading.path));
}

function cellReaderOf({ op, parts = [] }: Reading, read: (from: unknown) => unknown): (from: unknown) => unknown {
  if (op === undefined) return read;
  const readers = parts.map((part) => cellReaderOf(part, readerOfPart(op, part)));
  return (from) => {
    const fields: unknown[] = [];
    for (const element of elementsOf(read(from))) {
      // A symbol stands for a field that the row of an index does not tell.
      if (typeof element === 'symbol' || fields.length > maxFields) return unusual;
      if (takesElement(op, element)) for (const readPart of readers) fields.push(readPart(element));
    }
    return fields.length === 0 ? undefined : fields;
  };
}

/** Makes the test of a cell that was read for the condition's `readingOf`. */
export function elementCellTestOf(condition: PathCondition): (cell: unknown) => boolean {
  if (!isInner(condition)) return fieldTestOf(condition);
  const names = (readingOf(condition).parts as Reading[]).map((part) => JSON.stringify(part));
  const test = elementTestOf(condition.of, names);
  return (cell) => {
    if (!Array.isArray(cell)) return false;
    for (let at = 0; at < cell.length; at += names.length) if (test(cell, at)) return true;
    return false;
  };
}

/** Makes the test of the element whose fields begin at a position. */
function elementTestOf(condition: Condition, names: readonly string[]): (fields: unknown[], at: number) => boolean {
  if ('path' in condition) {
    const [test, offset] = [elementCellTestOf(condition), names.indexOf(JSON.stringify(readingOf(condition)))];
    return (fields, at) => test(fields[at + offset]);
  }
  const tests = [condition.of].flat().map((part) => elementTestOf(part, names));
  if (condition.op === 'any') return (fields, at) => tests.some((test) => test(fields, at));
  const passes = condition.op === 'all';
  return (fields, at) => tests.every((test) => test(fields, at) === passes);
}
