// A condition on fields that the rows of an index hold. Its paths are the positions of those fields, such as "1", so a store decides it
// from the key of a row and needs no catalog.
//
// Invariant: where a row tells all fields of such a condition, the row meets it exactly if the entry meets the condition that it was made from.
import { reservedStart } from '@flotilla/region';
import { decodeField, unordered } from '../indexes/field-bytes.ts';
import { catalogLimits } from '../indexes/index-catalog.ts';
import type { IndexRows } from '../indexes/index-rows.ts';
import { namesOf } from '../values/path.ts';
import { mayBeginTime } from '../values/time-text.ts';
import type { Condition } from './condition.ts';
import { type PathCondition, refusesLowNumbers, valueMatcherOf } from './matcher.ts';

/** Whether the row with this key meets a condition; `undefined` if only its entry can tell. */
export type RowTest = (rowKey: Uint8Array) => boolean | undefined;

/** The part of a condition on entries that their rows decide. An entry whose row fails it fails the whole. */
export interface RowCondition {
  readonly where: Condition;
  readonly test: RowTest;
  /** Whether nothing is left to ask of the entries. */
  readonly isWhole: boolean;
}

const idBytes = 8;

/** `undefined` if the rows decide no part. Those of release 0.8 or earlier never do, since they round long integers. */
export function rowConditionOf(rows: IndexRows, condition: Condition): RowCondition | undefined {
  if (rows.format === 3) return undefined;
  const parts = conjunctsOf(condition);
  const held: Condition[] = [];
  for (const [at, part] of parts.entries()) {
    // An earlier part that the rows do not decide may leave out the entries that this one would refuse.
    if (held.length < at && someTest(part, refusesLowNumbers)) continue;
    // A row has the form of a time, and not its characters.
    if (rows.mayDisplaceTimes && someTest(part, (one) => one.op === 'startsWith' && mayBeginTime(one.field))) continue;
    const positioned = withPositions(part, rows);
    if (positioned !== undefined) held.push(positioned);
  }
  if (held.length === 0) return undefined;
  const where: Condition = held.length === 1 ? (held[0] as Condition) : { op: 'all', of: held };
  return { where, test: rowTestOfKeys(where), isWhole: held.length === parts.length };
}

/** Makes the test for a condition whose paths are positions. */
export function rowTestOfKeys(where: Condition): RowTest {
  const paths = pathsOf(where);
  const positions = [...new Set(paths.map(Number))];
  const fieldsOf = rowFieldsReaderOf(paths);
  const matches = valueMatcherOf(where);
  return (rowKey) => {
    const fields = fieldsOf(rowKey);
    return positions.some((at) => fields[at] === unordered) ? undefined : matches(fields);
  };
}

/** Makes the function that gives a row's fields up to the last of these positions, with `unordered` for each that the row does not tell. */
export function rowFieldsReaderOf(paths: readonly string[]): (rowKey: Uint8Array) => unknown[] {
  const count = paths.reduce(
    (most, path) => (Number(path) < catalogLimits.fields ? Math.max(most, Number(path) + 1) : most),
    0,
  );
  return (rowKey) => {
    const fields: unknown[] = [];
    for (let from = rowKey.indexOf(0xff, reservedStart.length) + 1 + idBytes; fields.length < count;) {
      const { end, field } = decodeField(rowKey, from) ?? { field: unordered, end: from };
      // U+FFFD may stand for half of a surrogate pair.
      fields.push(typeof field === 'string' && field.includes('\u{fffd}') ? unordered : field);
      from = end;
    }
    return fields;
  };
}

function conjunctsOf(condition: Condition): Condition[] {
  return condition.op === 'all' ? condition.of.flatMap(conjunctsOf) : [condition];
}

function someTest(condition: Condition, holds: (test: PathCondition) => boolean): boolean {
  return 'of' in condition ? [condition.of].flat().some((part) => someTest(part, holds)) : holds(condition);
}

function pathsOf(condition: Condition): string[] {
  if ('path' in condition) return [condition.path];
  return condition.op === 'not' ? pathsOf(condition.of) : condition.of.flatMap(pathsOf);
}

/** `undefined` unless the rows hold all fields of the condition. */
function withPositions(condition: Condition, rows: IndexRows): Condition | undefined {
  if ('path' in condition) {
    const at = rows.index.on.findIndex((path, place) => path === condition.path && isHeldAsItIs(rows, place));
    return at < 0 ? undefined : { ...condition, path: String(at) };
  }
  if (condition.op === 'not') {
    const of = withPositions(condition.of, rows);
    return of && { op: 'not', of };
  }
  const of = condition.of.map((part) => withPositions(part, rows));
  return of.every((part) => part !== undefined) ? { op: condition.op, of } : undefined;
}

/** A condition looks into the elements of an array, where an index without `each` has null, or the array's own `length`. */
function isHeldAsItIs({ index, kinds }: IndexRows, at: number): boolean {
  const kind = kinds[at];
  if (kind === undefined || kind.each || kind.ignoreCase || kind.keyPart !== undefined) return false;
  return index.arrayFields?.includes(at) !== true && !namesOf(index.on[at] as string).includes('length');
}
