import { CommandError } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import { unescapeTsvField } from '../tsv-field.ts';
import type { InputRecord } from './input-record.ts';
import { readJsonDocument } from './json-records.ts';
import { type InputPosition, lineEndOf, readLines } from './line-reader.ts';
import {
  type LineFormat,
  malformed,
  parseRecordLine,
  type RecordLimits,
  type RecordShape,
  withinLimits,
} from './record-line.ts';
import { pairOfRow, type RowReader, readTable } from './table-records.ts';
import { isTitle, plainName, rowsLookedAt, type TableOptions, type TableShape, tableShape } from './table-shape.ts';
import type { TextInput } from './text-input.ts';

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
  const table = format === 'ndjson' ? undefined : tableOf(input, format, options, note);
  if (table !== undefined) return tableSource(input, table, (row) => pairOfRow(row, table, options));
  return (start, limits) => readRecordLines(input, start, format === 'ndjson' ? 'ndjson' : 'tsv', options, limits);
}

/** The records that `readRow` makes of a table's rows. */
export function tableSource(input: TextInput, table: TableShape, readRow: RowReader): RecordSource {
  return (start, limits) => after(start, readTable(input.read(0), table, readRow, maxRecordBytes(limits)), limits);
}

/** The options as they apply to TSV. */
export function tabbed<Options extends SourceOptions>(options: Options): Options & Pick<TableShape, 'keepsQuotes'> {
  return { ...options, separator: options.separator ?? '\t', keepsQuotes: options.quotes === 'keep' };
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

/** TSV is a table where it has a heading or quotes that only spreadsheets write; otherwise lines as `scan` prints them. */
function tableOf(
  input: TextInput,
  format: 'tsv' | 'csv',
  options: SourceOptions,
  note: (text: string) => void,
): TableShape | undefined {
  const sample = input.sample.toString('utf8');
  if (format === 'csv') return tableShape(sample, input.name, options);
  const { key, value, header, separator, quotes } = options;
  const layout = tabbed(options);
  if (key !== undefined || value !== undefined || header === true || separator !== undefined) {
    return tableShape(sample, input.name, layout);
  }
  const lines = sample.replace(/^\ufeff/, '').split(/\r\n|\r|\n/);
  const rows = lines.filter((line) => line.trim() !== '').map((line) => line.split('\t'));
  const at = header === false ? -1 : rows.slice(0, rowsLookedAt).findIndex(isHeading);
  const names = rows[at];
  if (names !== undefined) {
    const above = rows.slice(0, at);
    const isPlain = names.length === 2 && !names.some((name) => name.startsWith('"'));
    if (!isPlain || !mayBeScanned(rows)) return tableShape(sample, input.name, layout);
    if (at === 0) {
      note(`the first line of ${input.name} names the columns; if it is a record, load the file with --no-header`);
      return tableShape(sample, input.name, layout);
    }
    // A title with an empty cell beside it reads like a key with an empty value.
    if (above.every(isTitle)) {
      const beginning = [...above, names].map((cells) => cells.join('\\t')).join('\\n');
      throw new CommandError(`${input.name} begins with "${beginning}"`, exitCode.badData, {
        hint: '--header takes that for the names of the columns, --no-header for a record',
      });
    }
  }
  const isQuoted = quotes === 'remove' || (quotes === undefined && hasTableQuotes(lines));
  return isQuoted ? tableShape(sample, input.name, { ...layout, header: false }) : undefined;
}

function isHeading(cells: readonly string[]): boolean {
  const names = cells.map(plainName);
  return names.includes('key') && names.includes('value');
}

/** Whether the first rows are as `scan` prints them: two cells each, in the order of their keys. The last row may be cut off. */
function mayBeScanned(rows: readonly (readonly string[])[]): boolean {
  const keys = rows.map(([key = '']) => unescapeTsvField(Buffer.from(key)));
  return rows.every((cells, at) => {
    if (cells.length !== 2) return at === rows.length - 1;
    const [before, key] = [keys[at - 1], keys[at]];
    return before === undefined || key === undefined || Buffer.compare(before, key) < 0;
  });
}

/** Whether all fields stand in quotes, or some line makes sense only if quotes hold a tab or a line end together. */
function hasTableQuotes(lines: readonly string[]): boolean {
  const filled = lines.slice(0, Math.max(1, lines.length - 1)).filter((line) => line.trim() !== '');
  if (filled.length > 0 && filled.every((line) => /^"([^"]|"")*"\t"([^"]|"")*"$/.test(line))) return true;
  return filled.some((line) => /(^|\t)"([^"]|"")*$/.test(line) || /(^|\t)"([^"\t]|"")*\t([^"]|"")*"(\t|$)/.test(line));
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

/** The records after `start`. A format that is not line-based is parsed from its beginning, which defines its structure. */
async function* after(
  start: InputPosition,
  records: AsyncIterable<InputRecord>,
  limits: RecordLimits,
): AsyncGenerator<InputRecord> {
  for await (const record of records) {
    if (record.endOffset > start.offset || start.offset === 0) {
      yield { ...record, content: withinLimits(record.content, limits) };
    }
  }
}
