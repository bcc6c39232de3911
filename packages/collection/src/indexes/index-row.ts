// What a client adds to `IndexRows`: the errors for fields and entries that an index cannot hold.
import { types } from 'node:util';
import {
  asWrittenInJson,
  type IndexedEntry,
  type IndexRows,
  type Row,
  type RowField,
  sortedTextOf,
} from '@flotilla/txn-format';
import { invalid, shown } from '../call-options.ts';
import { CollectionShape } from '../entries/collection-shape.ts';
import { arrayFlaw, unorderedFlaw } from './index-definition.ts';

/**
 * The first fields of an index as a caller has given them in `argument`, with long integers as the rows of JSON have them. Earlier rows
 * answer a lookup only where all their times are in the form of UTC, so a time gets that form.
 *
 * @throws {TransactionError} with code `invalidArgument` for what the index cannot hold.
 */
export function checkedFields(
  rows: IndexRows,
  { hasJsonValues }: { readonly hasJsonValues: boolean },
  argument: string,
  fields: readonly unknown[],
): readonly RowField[] {
  if (!rows.canHold(fields)) {
    const field = fields[rows.misfitIn(fields)];
    const hint = field === null ? '; only a field with nulls: true, or a later field of an index, holds null' : '';
    const wanted = 'a string, a number, a bigint, a boolean, bytes, a Date or a Temporal value';
    throw invalid(`${argument}: expected ${wanted}, got ${shown(field)}${hint}`);
  }
  return fields.map((field, at) => {
    if (typeof field === 'string') return rows.isCurrent ? field : sortedTextOf(field);
    if (!hasJsonValues || field === null || rows.kinds[at]?.keyPart !== undefined) return field;
    if (typeof field === 'number') return rows.format > 3 ? asWrittenInJson(field) : field;
    if (typeof field === 'bigint') return rows.format > 3 ? field : Number(field);
    if (typeof field !== 'object') return field;
    const place = `index ${shown(rows.index.name)} of collection ${shown(rows.collection)}`;
    const cause = `the values are JSON, so no field is ${types.isDate(field) ? 'a Date' : types.isUint8Array(field) ? 'bytes' : 'a Temporal value'}`;
    throw invalid(`${argument}: in ${place} ${cause}; give a number or a string, as the field is stored`);
  });
}

/** @throws {TransactionError} with code `invalidArgument` if the rows of one entry cannot be stored. */
export function checkRows(rows: IndexRows, ofEntry: readonly Row[]): void {
  const flaw = rows.flawOf(ofEntry);
  if (flaw === undefined) return;
  throw invalid(`${shapeOf(rows).describe(rows.entryKeyOf((ofEntry[0] as Row).value))}: ${flaw}`);
}

/** The rows of an entry that is written. @throws {TransactionError} with code `invalidArgument` if the index would miss it or its elements. */
export function rowsToWrite(rows: IndexRows, entry: IndexedEntry): Row[] {
  const flaw = entryFlaw(rows, entry);
  if (flaw === undefined) return rows.rowsOf(entry);
  throw invalid(`${shapeOf(rows).describe(entry.key)}: ${flaw}`);
}

function entryFlaw(rows: IndexRows, entry: IndexedEntry): string | undefined {
  const [position] = rows.arrayFieldsOf(entry);
  if (position !== undefined) return arrayFlaw(rows.index, position);
  const part = rows.unorderedPartOf(entry);
  return part === undefined ? undefined : unorderedFlaw(rows.index, part);
}

/** Shows keys as the creator of an index has them. */
export function shapeOf({ collection, index }: IndexRows): CollectionShape<unknown, unknown> {
  return new CollectionShape(collection, { keys: index.keys });
}
