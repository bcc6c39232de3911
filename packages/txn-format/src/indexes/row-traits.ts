// Two things about the rows of an index are noted in its catalog, by the transaction or the build that first writes such a row. So a lookup
// learns them from its own snapshot. A note is never taken back.
import { types } from 'node:util';
import { timeOfField } from '../values/time.ts';
import type { StoredIndex } from './index-catalog.ts';
import type { IndexRows, Row } from './index-rows.ts';

/** What the catalog has to note before some rows are stored. */
export type RowTraits = Pick<StoredIndex, 'hasMovedRows' | 'hasOnlyUtcTexts'>;

/** The texts of times whose characters sort as their minutes do. */
const utcText = /^\d{4}-\d\d-\d\d(?:T(?:[01]\d|2[0-3]):\d\d(?::[\d.,]+)?(?:Z|[+-]00(?::?00)?)?(?:\[.*)?)?$/;
const mayBeTime = /^[+-]?\d{4,6}-/;

/** Whether a field is the text of a time that does not lie where the same time in UTC would, as with an offset or a space for the `T`. */
export function isDisplacedTime(field: unknown): boolean {
  if (typeof field !== 'string' || !mayBeTime.test(field)) return false;
  // A zone without an offset before it decides the offset.
  const isInPlace = utcText.test(field) && (!field.includes('[') || /(?:Z|[+-]00:00)\[UTC\]$/.test(field));
  return !isInPlace && timeOfField(field) !== undefined;
}

/** The changes of an index's record that these rows ask for; `undefined` if there are none. */
export function unnotedTraitsOf({ index, isCurrent }: IndexRows, rows: readonly Row[]): RowTraits | undefined {
  if (!isCurrent) return undefined;
  let traits: RowTraits | undefined;
  for (const { parts } of rows) {
    for (const part of parts) {
      if (index.hasOnlyUtcTexts === true && isDisplacedTime(part)) traits = { ...traits, hasOnlyUtcTexts: false };
      if (index.hasMovedRows !== true && isMoved(part, index)) traits = { ...traits, hasMovedRows: true };
    }
  }
  return traits;
}

/** Whether release 0.8 would look for a field at another key, or not read it. */
function isMoved(part: unknown, { kind }: StoredIndex): boolean {
  if (typeof part === 'string') return kind === undefined && !part.isWellFormed();
  if (typeof part !== 'object' || part === null) return typeof part === 'bigint';
  return !types.isDate(part) && !types.isUint8Array(part);
}
