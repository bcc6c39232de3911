// What a client adds to `IndexRows`: the errors for fields and entries that an index cannot hold.
import {
  decodedContent,
  type IndexedEntry,
  type IndexRows,
  isIndexPart,
  type Row,
  type RowField,
  valueAt,
} from '@flotilla/txn-format';
import { invalid, shown } from '../call-options.ts';
import { CollectionShape } from '../entries/collection-shape.ts';
import type { IndexPart } from './index-calls.ts';
import { arrayFlaw } from './index-definition.ts';

/** The fields at these paths of a value that was read as bytes; `undefined` if it lacks one. */
export function indexFieldsOf(on: readonly string[], content: Uint8Array): IndexPart[] | undefined {
  const value = decodedContent(content);
  const parts = on.map((path) => valueAt(value, path.split('.')));
  return parts.every(isIndexPart) ? parts : undefined;
}

/**
 * The first fields of an index as a caller has given them in `argument`.
 *
 * @throws {TransactionError} with code `invalidArgument` for what the index cannot hold.
 */
export function checkedFields(rows: IndexRows, argument: string, fields: readonly unknown[]): readonly RowField[] {
  if (rows.canHold(fields)) return fields;
  const field = fields[rows.misfitIn(fields)];
  const hint = field === null ? '; only a field with nulls: true holds null' : '';
  const wanted = 'a string, a number, a bigint, a boolean, bytes or a Date';
  throw invalid(`${argument}: expected ${wanted}, got ${shown(field)}${hint}`);
}

/** @throws {TransactionError} with code `invalidArgument` if the rows of one entry cannot be stored. */
export function checkRows(rows: IndexRows, ofEntry: readonly Row[]): void {
  const flaw = rows.flawOf(ofEntry);
  if (flaw === undefined) return;
  throw invalid(`${shapeOf(rows).describe(rows.entryKeyOf((ofEntry[0] as Row).value))}: ${flaw}`);
}

/** The rows of an entry that is written. @throws {TransactionError} with code `invalidArgument` if lookups would miss its elements. */
export function rowsToWrite(rows: IndexRows, entry: IndexedEntry): Row[] {
  const positions = rows.arrayFieldsOf(entry);
  if (positions.length === 0) return rows.rowsOf(entry);
  throw invalid(`${shapeOf(rows).describe(entry.key)}: ${arrayFlaw(rows.index, positions[0] as number)}`);
}

/** Shows keys as the creator of an index has them. */
export function shapeOf({ collection, index }: IndexRows): CollectionShape<unknown, unknown> {
  return new CollectionShape(collection, { keys: index.keys });
}
