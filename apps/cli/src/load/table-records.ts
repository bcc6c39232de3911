import { Readable } from 'node:stream';
import { type CsvError, parse } from 'csv-parse';
import { parse as parseText } from 'csv-parse/sync';
import { unguarded } from './column-type.ts';
import type { InputRecord } from './input-record.ts';
import {
  expiring,
  foreign,
  fromTexts,
  furtherFieldsHint,
  malformed,
  type RecordLine,
  type RecordShape,
} from './record-line.ts';
import { furtherColumnOf, type TableShape } from './table-shape.ts';

/** Makes the record of a row that has the table's width. `isQuoted` tells whether an empty cell is written as `""`. */
export type RowReader = (row: readonly string[], isQuoted: (column: number) => boolean) => RecordLine;

/** Why a cell with the replacement character is refused. */
export const notUtf8 =
  'not valid UTF-8; --charset windows-1252 reads what older spreadsheets of western languages save';

/** The encoding of a row whose texts are guarded. */
export const guardedEncoding = 'guarded';

interface Row {
  readonly record: readonly string[];
  readonly raw: string;
  readonly info: { readonly lines: number; readonly bytes: number };
}

/** Reads the records of a table from its start. A line that breaks the rules of quotes is malformed. */
export async function* readTable(
  chunks: AsyncIterable<Uint8Array>,
  table: TableShape,
  readRow: RowReader,
  maxRecordBytes: number,
): AsyncGenerator<InputRecord> {
  const broken: CsvError[] = [];
  const layout = {
    delimiter: table.separator,
    record_delimiter: ['\r\n', '\n', '\r'],
    quote: table.keepsQuotes !== true,
    relax_column_count: true,
    ltrim: table.isSpaced,
    skip_empty_lines: true,
    bom: true,
  };
  const parser = parse({
    ...layout,
    // Reported in their place among the others.
    skip_records_with_error: true,
    on_skip: (error) => void (error !== undefined && broken.push(error)),
    max_record_size: maxRecordBytes,
    info: true,
    raw: true,
  });
  const source = Readable.from(chunks);
  source.on('error', (error) => parser.destroy(error));
  let offset = 0;
  for await (const { record, info, raw } of source.pipe(parser) as AsyncIterable<Row>) {
    while (broken[0] !== undefined && lineOf(broken[0]) <= info.lines) yield complaint(broken.shift()!, offset, table);
    offset = info.bytes;
    // Only `cast` is told of quotes, and it is too slow for every row.
    let quoted: readonly unknown[] | undefined;
    const isQuoted = (column: number): boolean => {
      quoted ??= raw.includes('""') ? parseText(raw, { ...layout, cast: (_, { quoting }) => quoting })[0] : [];
      return quoted?.[column] === true;
    };
    const isAbove = info.lines <= table.linesBefore;
    const content = isAbove ? ({ type: 'blank' } as const) : rowContent(record, table, (row) => readRow(row, isQuoted));
    yield { number: info.lines, endOffset: offset, content };
  }
  for (const error of broken) yield complaint(error, offset, table);
}

function complaint(error: CsvError, endOffset: number, { separator }: TableShape): InputRecord {
  const advice = separator === '\t' ? '; in TSV, --quotes keep takes quotes as part of the value' : '';
  const reasons: Partial<Record<CsvError['code'], string>> = {
    CSV_INVALID_CLOSING_QUOTE: 'text follows the quote that ends a field; a quote inside a field is written twice',
    CSV_QUOTE_NOT_CLOSED: 'a field begins with a quote that nothing ends',
    CSV_MAX_RECORD_SIZE: 'the record is too long; a quote may be missing',
    INVALID_OPENING_QUOTE: `a quote stands inside a field that does not begin with one${advice}`,
  };
  return { number: lineOf(error), endOffset, content: malformed(reasons[error.code] ?? error.message) };
}

function lineOf(error: CsvError): number {
  return Number(error['lines'] ?? 0);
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
  if (texts.some((text) => text.includes('\ufffd'))) return malformed(notUtf8);
  // In a table that `export` has not written, an empty cell is a key that somebody left out.
  if (texts[0] === '' && table.encoding === undefined) return malformed('key is empty');
  const encoding = table.encoding === undefined ? '' : (row[table.encoding] ?? '');
  if (encoding === guardedEncoding) return fromTexts(unguarded(texts[0]), unguarded(texts[1]), 'utf8');
  if (encoding !== '' && encoding !== 'utf8' && encoding !== 'hex' && encoding !== 'base64') {
    return malformed('"encoding" must be "utf8", "guarded", "hex", "base64" or nothing');
  }
  return fromTexts(...texts, encoding === '' ? shape.encoding : encoding);
}
