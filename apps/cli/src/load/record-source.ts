import { CommandError } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import type { InputRecord } from './input-record.ts';
import { readJsonDocument } from './json-records.ts';
import { type InputPosition, lineEndOf, readLines } from './line-reader.ts';
import {
  foreign,
  furtherFieldsHint,
  type LineFormat,
  malformed,
  parseRecordLine,
  type RecordLimits,
  type RecordShape,
  withinLimits,
} from './record-line.ts';
import { pairOfRow, type RowReader, readTable } from './table-records.ts';
import { furtherColumnOf, type TableOptions, type TableShape, tableShape } from './table-shape.ts';
import type { TextInput } from './text-input.ts';
import { tsvLinesOf, tsvTableOf } from './tsv-form.ts';

/** The formats that `load` reads: NDJSON, one document of JSON, TSV and CSV. */
export type LoadFormat = LineFormat | 'json' | 'csv';

/** The user's options for an input. Omitted ones are detected from its content. */
export interface SourceOptions extends RecordShape, TableOptions {
  readonly format?: LoadFormat | undefined;
}

/** Reads the records of an input from a position on. */
export type RecordSource = (start: InputPosition, limits: RecordLimits) => AsyncIterable<InputRecord>;

/**
 * Finds out how the records of an input are written. `note` tells the user of a reading that may not be the intended one.
 *
 * @throws {CommandError} that says what was seen and which option decides, when the input leaves it open.
 */
export function recordSource(input: TextInput, options: SourceOptions, note: (text: string) => void): RecordSource {
  const format = options.format ?? detectFormat(input.name, input.sample);
  if (format === 'json') {
    return (start, limits) => after(start, readJsonDocument(input.read(0), options, maxRecordBytes(limits)), limits);
  }
  if (format === 'ndjson') return (start, limits) => readRecordLines(input, start, format, options, limits);
  const table =
    format === 'csv' ? tableShape(input.sample.toString(), input.name, options) : tsvTableOf(input, options, note);
  if (table !== undefined) {
    checkPairTable(input.name, table, options);
    return tableSource(input, table, (row) => pairOfRow(row, table, options));
  }
  const { backslashes, isScanned } = tsvLinesOf(input, options);
  return async function* (start, limits) {
    for await (const record of readRecordLines(input, start, 'tsv', { ...options, backslashes }, limits)) {
      yield isScanned ? record : { ...record, content: foreign(record.content) };
    }
  };
}

function checkPairTable(name: string, table: TableShape, { backslashes, value }: SourceOptions): void {
  if (backslashes === 'escapes') {
    throw new CommandError(`${name} is read as a table, whose backslashes begin no escapes`, exitCode.usage, {
      hint: '--no-header and --quotes keep read the lines of scan',
    });
  }
  const further = table.heading?.[furtherColumnOf(table, table.heading)];
  if (value !== undefined || further === undefined) return;
  const text = `${name} has the column ${JSON.stringify(further.trim().slice(0, 40))} beside its keys and values`;
  throw new CommandError(text, exitCode.badData, { hint: furtherFieldsHint('value') });
}

/** The records that `readRow` makes of a table's rows. */
export function tableSource(input: TextInput, table: TableShape, readRow: RowReader): RecordSource {
  return (start, limits) =>
    after(start, readTable(input.read(start.offset), start, table, readRow, maxRecordBytes(limits)), limits);
}

/** The format that a file's name or first bytes suggest. */
export function detectFormat(path: string, firstBytes: Uint8Array): LoadFormat {
  const whole = Buffer.from(firstBytes)
    .toString('latin1')
    .replace(/^\xef\xbb\xbf/, '');
  const text = whole.trimStart();
  if (/\.(ndjson|jsonl)$/i.test(path)) return /^\[\s*\{|^\{[\r\n]+\s+"/.test(text) ? 'json' : 'ndjson';
  if (/\.csv$/i.test(path)) return 'csv';
  if (/\.(tsv|tab)$/i.test(path)) return 'tsv';
  // A line of `scan` on a terminal begins with a tuple.
  if (/^\[[^\t\r\n{]*\]\t[^\r\n]*\S/.test(text)) return 'tsv';
  // The line of an empty key begins with a tab, as indented JSON does. The next line tells them apart.
  if (/^\t([^\t\r\n]*[\r\n]+[^\t\r\n ][^\t\r\n]*\t|[^\s[{][^\t\r\n]*\s*$)/.test(whole)) return 'tsv';
  if (text.startsWith('[')) return 'json';
  if (text.startsWith('{')) return isDocument(text) ? 'json' : 'ndjson';
  if (/\.json$/i.test(path)) return 'ndjson';
  const [line = ''] = text.split(/[\r\n]/, 1);
  return !line.includes('\t') && /[,;|]/.test(line) ? 'csv' : 'tsv';
}

/** Whether what begins with a brace is one object over many lines, or one whose members are records, rather than a record a line. */
function isDocument(text: string): boolean {
  const [line = '', ...rest] = text.split(/\r\n|\r|\n/);
  let first: unknown;
  try {
    first = JSON.parse(line);
  } catch {
    return /^\{\s*$|^\{\s*"[^"]*"\s*:.*,\s*$/.test(line);
  }
  const isAlone = rest.every((other) => other.trim() === '');
  return isAlone && typeof first === 'object' && first !== null && !('key' in first || 'value' in first);
}

/** A record takes its limits at most, however its text writes a byte. */
function maxRecordBytes({ maxCharactersPerByte = 6, maxKeyBytes, maxValueBytes }: RecordLimits): number {
  return maxCharactersPerByte * (maxKeyBytes + maxValueBytes) + 1_024;
}

async function* readRecordLines(
  input: TextInput,
  start: InputPosition,
  format: LineFormat,
  shape: RecordShape,
  limits: RecordLimits,
): AsyncGenerator<InputRecord> {
  const most = maxRecordBytes(limits);
  for await (const line of readLines(input.read(start.offset), start, most, lineEndOf(input.sample))) {
    const { number, endOffset, bytes } = line;
    const content =
      bytes === undefined
        ? malformed(`the line is longer than ${most} bytes`)
        : parseRecordLine(bytes, format, shape, limits);
    yield { number, endOffset, content };
  }
}

/** The records after `start`. A document of JSON is parsed from its beginning, which defines its structure. */
async function* after(
  start: InputPosition,
  records: AsyncIterable<InputRecord>,
  limits: RecordLimits,
): AsyncGenerator<InputRecord> {
  for await (const record of records) {
    // The error of a document that ends too early has no bytes of its own.
    if (record.endOffset > start.offset || (record.content.type === 'malformed' && record.content.isFatal === true)) {
      yield { ...record, content: withinLimits(record.content, limits) };
    }
  }
}
