// Two things about the rows of an index are noted in its catalog, by the transaction or the build that first writes such a row. So a lookup
// learns them from its own snapshot. A note is never taken back.
import { types } from 'node:util';
import { sortedTextOf } from '../values/time-text.ts';
import type { StoredIndex } from './index-catalog.ts';
import type { IndexRows, Row } from './index-rows.ts';
import { rowsFormatOf } from './rows-format.ts';

/** What the catalog has to note before some rows are stored. */
export type RowTraits = Pick<StoredIndex, 'differsFromFormer' | 'hasOnlyUtcTexts'>;

/** Whether a field is a string that sorts by other characters than its own. */
export function isDisplacedTime(field: unknown): boolean {
  return typeof field === 'string' && sortedTextOf(field) !== field;
}

/** The changes of an index's record that these rows ask for; `undefined` if there are none. */
export function unnotedTraitsOf(indexRows: IndexRows, rows: readonly Row[]): RowTraits | undefined {
  const { index, isCurrent } = indexRows;
  let traits: RowTraits | undefined;
  for (const row of rows) {
    const isDisplaced = row.parts.some(isDisplacedTime);
    if (isDisplaced && index.hasOnlyUtcTexts === true) traits = { ...traits, hasOnlyUtcTexts: false };
    if (isCurrent && index.differsFromFormer !== true && (isDisplaced || isMoved(indexRows, row)))
      traits = { ...traits, differsFromFormer: true };
  }
  return traits;
}

/** Whether rows 4, or the rows that the index has had before, lack a row or have it at another key for another reason than a time. */
function isMoved(rows: IndexRows, { isOfEmptyArray, parts }: Row): boolean {
  const { id, kind, replaces = id, unique } = rows.index;
  if (isOfEmptyArray === true || (unique && !rows.isUnique(parts))) return true;
  return parts.some((part) => isMovedSinceRows3(part, kind === undefined) && rowsFormatOf(replaces) === 3);
}

function isMovedSinceRows3(part: unknown, hasVariants: boolean): boolean {
  if (typeof part === 'string') return hasVariants && !part.isWellFormed();
  if (typeof part !== 'object' || part === null) return typeof part === 'bigint';
  return !types.isDate(part) && !types.isUint8Array(part);
}
