// Adds rows to totals, one column at a time. The groups, sums and orders are those of the row path, which `Totals.add` feeds row by row.
import { type BestRows, compareValues, type Field, fieldOf, sortFieldOf, type Totals } from '@flotilla/txn-format';
import type { Chunk } from './chunk.ts';
import { keyOfName } from './chunk-rows.ts';
import { type Column, cellAt, firstValueCode, numberCode } from './column.ts';
import type { UseColumn } from './column-filter.ts';

/** Adds the rows of some slots, which have met the condition and have no unusual cell. It throws as `Totals.add` does. */
export type ColumnAdder = (chunk: Chunk, slots: Uint16Array) => void;

/** Makes the adder for some totals, and has the query use the columns that the adder needs. */
export function columnAdderOf(totals: Totals, use: UseColumn): ColumnAdder {
  const { best, maxes, mins, spec } = totals;
  const useField = (path: string) => use({ type: 'field', path });
  const groupings = spec.groupBy.map((grouping) =>
    grouping.by === 'value' && typeof grouping.of === 'string'
      ? useField(grouping.of)
      : use({ type: 'group', grouping }),
  );
  const sums = spec.sum.map(useField);
  const extremes = [...spec.min, ...spec.max].map(useField);
  const keepers = [...mins, ...maxes];
  const sorted = best?.ordering.orderBy.map(({ path }) => useField(path)) ?? [];
  return (chunk, slots) => {
    if (slots.length === 0) return;
    const columnsOf = (used: typeof sums) => used.map((columnIn) => columnIn(chunk));
    const groups = countGroups(totals, columnsOf(groupings), slots);
    for (const [at, column] of columnsOf(sums).entries()) addTerms(totals, at, chunk, column, slots, groups);
    for (const [at, column] of columnsOf(extremes).entries())
      addExtremes(keepers[at] as Totals['mins'][number], column, slots, groups);
    if (best !== undefined) addBest(best, chunk, columnsOf(sorted), slots);
  };
}

/** Counts each row for its group. Returns the group of each, or `undefined` if all have the group 0. */
function countGroups(totals: Totals, columns: readonly Column[], slots: Uint16Array): Int32Array | undefined {
  if (columns.length === 0) {
    totals.addCount(slots.length);
    return undefined;
  }
  const groups = new Int32Array(slots.length);
  const fields: Field[] = [];
  const { codes, numbers } = columns[0] as Column;
  // Rows whose cells all lie in dictionaries share their group if they share their codes.
  const combinations = columns.reduce((product, { values }) => product * values.length, 1);
  const known = combinations <= 0xff_ff ? new Int32Array(combinations).fill(-1) : undefined;
  for (let at = 0; at < slots.length; at += 1) {
    const slot = slots[at] as number;
    const isNumber = columns.length === 1 && codes[slot] === numberCode;
    const combination = isNumber || known === undefined ? -1 : combinationOf(columns, slot);
    let group = combination < 0 ? -1 : ((known as Int32Array)[combination] as number);
    if (isNumber) group = totals.slotOfNumber((numbers as Float64Array)[slot] as number);
    else if (group < 0) {
      for (let part = 0; part < columns.length; part += 1)
        fields[part] = fieldOf(cellAt(columns[part] as Column, slot));
      group = totals.slotOf(fields);
      if (combination >= 0) (known as Int32Array)[combination] = group;
    }
    groups[at] = group;
    totals.addCount(1, group);
  }
  return groups;
}

/** One number for the codes of a row; -1 if a cell lies in no dictionary. */
function combinationOf(columns: readonly Column[], slot: number): number {
  let combination = 0;
  for (let part = 0; part < columns.length; part += 1) {
    const { codes, values } = columns[part] as Column;
    const code = codes[slot] as number;
    if (code < firstValueCode) return -1;
    combination = combination * values.length + code;
  }
  return combination;
}

function addTerms(
  totals: Totals,
  position: number,
  chunk: Chunk,
  column: Column,
  slots: Uint16Array,
  groups: Int32Array | undefined,
): void {
  const { codes, numbers } = column;
  const sums = totals.sums[position] as Totals['sums'][number];
  for (let at = 0; at < slots.length; at += 1) {
    const slot = slots[at] as number;
    const group = groups === undefined ? 0 : (groups[at] as number);
    const number = codes[slot] === numberCode ? ((numbers as Float64Array)[slot] as number) : Number.NaN;
    if (!Number.isNaN(number)) {
      sums.add(group, number);
      continue;
    }
    const found = cellAt(column, slot);
    if (found === undefined) continue;
    const key = keyOfName(chunk.nameAt(slot));
    for (const term of Array.isArray(found) ? found : [found]) totals.addTerm(position, group, term, key);
  }
}

function addExtremes(
  extremes: Totals['mins'][number],
  column: Column,
  slots: Uint16Array,
  groups: Int32Array | undefined,
): void {
  for (let at = 0; at < slots.length; at += 1) {
    const found = cellAt(column, slots[at] as number);
    const group = groups === undefined ? 0 : (groups[at] as number);
    if (!Array.isArray(found)) extremes.add(group, fieldOf(found));
    else for (const element of found) extremes.add(group, fieldOf(element));
  }
}

function addBest(best: BestRows, chunk: Chunk, columns: readonly Column[], slots: Uint16Array): void {
  const { isReverse, orderBy } = best.ordering;
  const directions = orderBy.map(({ isDescending }) => isDescending);
  const fieldAt = (part: number, slot: number): Field =>
    sortFieldOf(cellAt(columns[part] as Column, slot), directions[part] as boolean);
  // A field often rises with the keys, as a time does. From the better end, few rows displace an earlier one.
  const last = slots.length - 1;
  const order = compareValues(fieldAt(0, slots[last] as number), fieldAt(0, slots[0] as number));
  const isLastBetter = order === 0 ? isReverse : order > 0 === (directions[0] !== isReverse);
  for (let at = 0; at <= last; at += 1) {
    const slot = slots[isLastBetter ? last - at : at] as number;
    if (!best.admits(fieldAt(0, slot))) continue;
    const fields = columns.map((_, part) => fieldAt(part, slot));
    best.add(keyOfName(chunk.nameAt(slot)), fields);
  }
}
