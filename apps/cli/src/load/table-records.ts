import { isUtf8 } from 'node:buffer';
import { CsvError } from 'csv-parse';
import { parse as parseText } from 'csv-parse/sync';
import { unguarded } from './column-type.ts';
import type { InputRecord } from './input-record.ts';
import type { InputPosition } from './line-reader.ts';
import {
  expiring,
  fatal,
  foreign,
  fromTexts,
  furtherFieldsHint,
  malformed,
  type RecordLine,
  type RecordShape,
} from './record-line.ts';
import { readRows, type TableRow } from './table-rows.ts';
import { furtherColumnOf, type TableShape } from './table-shape.ts';

/** Makes the record of a row that has the table's width. `isQuoted` tells whether a cell stands in quotes. */
export type RowReader = (row: readonly string[], isQuoted: (column: number) => boolean, line: number) => RecordLine;

const notUtf8 = 'not valid UTF-8; --charset windows-1252 reads what older spreadsheets of western languages save';

/** The encoding of a row whose texts are guarded. */
export const guardedEncoding = 'guarded';

/** Why a cell of TSV is refused whose quotes may belong to its text. */
export const quotesDoubt =
  'a cell stands in quotes, which a spreadsheet adds around a text, while psql writes only those of the text; --quotes remove or --quotes keep tells which, and --backslashes escapes reads documents as psql writes them';

/** Reads the records of a table from `start` on. A row that breaks the rules of quotes is one malformed line, and the next row begins behind it. */
export async function* readTable(
  chunks: AsyncIterable<Uint8Array>,
  start: InputPosition,
  table: TableShape,
  readRow: RowReader,
  maxRecordBytes: number,
): AsyncGenerator<InputRecord> {
  const layout = {
    delimiter: table.separator,
    record_delimiter: ['\r\n', '\n', '\r'],
    quote: table.keepsQuotes !== true,
    relax_column_count: true,
    ltrim: table.isSpaced,
    max_record_size: maxRecordBytes,
  };
  const contentOf = ({ bytes, cells, firstLine, lastLine }: TableRow): RecordLine => {
    const isAbove = lastLine <= table.linesBefore;
    if (cells instanceof CsvError) return complaint(cells, table);
    if (!isUtf8(bytes)) return isAbove ? fatal(notUtf8) : malformed(notUtf8);
    if (isAbove) return { type: 'blank' };
    // Only `cast` is told of quotes, and it is too slow for every row.
    let quoted: readonly unknown[] | undefined;
    const isQuoted = (column: number): boolean => {
      if (!bytes.includes(`"${cells[column]?.replaceAll('"', '""')}"`)) return false;
      quoted ??= parseText(bytes, { ...layout, bom: true, cast: (_, { quoting }) => quoting })[0];
      return quoted?.[column] === true;
    };
    const { doubtedQuotes } = table;
    const isDoubted = (cell: string, at: number) => (doubtedQuotes === 'all' || field(cell) === cell) && isQuoted(at);
    if (doubtedQuotes !== undefined && bytes.includes('"') && cells.some(isDoubted)) return malformed(quotesDoubt);
    return rowContent(cells, table, (row) => readRow(row, isQuoted, firstLine));
  };
  for await (const row of readRows(chunks, start, layout)) {
    yield { number: row.lastLine, firstLine: row.firstLine, endOffset: row.endOffset, content: contentOf(row) };
  }
}

/** A text as a cell, in quotes where it needs them. */
export function field(text: string): string {
  return /[",;\t\r\n]|^\s|\s$/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
}

function complaint(error: CsvError, { separator }: TableShape): RecordLine {
  const advice = separator === '\t' ? '; in TSV, --quotes keep takes quotes as part of the value' : '';
  const reasons: Partial<Record<CsvError['code'], string>> = {
    CSV_INVALID_CLOSING_QUOTE: `text follows the quote that ends a field; a quote inside a field is written twice${advice}`,
    CSV_QUOTE_NOT_CLOSED: `a field begins with a quote that nothing ends${advice}`,
    CSV_MAX_RECORD_SIZE: 'the record is too long; a quote may be missing',
    INVALID_OPENING_QUOTE: `a quote stands inside a field that does not begin with one${advice}`,
  };
  return malformed(reasons[error.code] ?? error.message);
}

function rowContent(
  cells: readonly string[],
  table: TableShape,
  readRow: (row: readonly string[]) => RecordLine,
): RecordLine {
  const [first = ''] = cells;
  const isMarked = first.startsWith('\ufeff');
  const row = isMarked ? [first.slice(1), ...cells.slice(1)] : cells;
  if (row.every((cell) => cell.trim() === '')) return { type: 'blank' };
  if (table.heading !== undefined && row.length === table.heading.length) {
    const isHeading = row.every((cell, column) => cell === table.heading?.[column]);
    if (isHeading && isMarked) return { type: 'blank' };
    if (isHeading) return malformed('the heading is repeated here');
  }
  const extra = row.slice(table.width).some((cell) => cell !== '');
  if (extra || row.length < table.width) {
    const why = extra ? '; a field that holds the separator must be quoted' : '';
    return malformed(`${row.length} fields where ${table.width} are expected${why}`);
  }
  return readRow(row);
}

/** The pair in the columns for keys and values. Other cells are left out only if the user has chosen the column of the values. */
export function pairOfRow(row: readonly string[], table: TableShape, shape: RecordShape): RecordLine {
  const further = shape.value === undefined ? furtherColumnOf(table, row) : -1;
  if (further !== -1) {
    const hint = furtherFieldsHint(table.heading === undefined ? String(table.value + 1) : 'value');
    return malformed(`column ${further + 1} holds neither the key nor the value; ${hint}`);
  }
  const pair = expiring(decodedPair(row, table, shape), row[table.expiry ?? -1]?.trim());
  return table.encoding === undefined ? foreign(pair) : pair;
}

function decodedPair(row: readonly string[], table: TableShape, shape: RecordShape): RecordLine {
  const texts = [row[table.key] ?? '', row[table.value] ?? ''] as const;
  // In a table that `export` has not written, an empty cell is a key that somebody left out.
  if (texts[0] === '' && table.encoding === undefined) return malformed('key is empty');
  const encoding = table.encoding === undefined ? '' : (row[table.encoding] ?? '');
  if (encoding === guardedEncoding) return fromTexts(unguarded(texts[0]), unguarded(texts[1]), 'utf8');
  if (encoding !== '' && encoding !== 'utf8' && encoding !== 'hex' && encoding !== 'base64') {
    return malformed('"encoding" must be "utf8", "guarded", "hex", "base64" or nothing');
  }
  return fromTexts(...texts, encoding === '' ? shape.encoding : encoding);
}
