import { parse } from 'csv-parse/sync';
import { CommandError } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import { typedName } from './column-type.ts';
import { keyNamesOf } from './document-key.ts';
import { expiryField } from './expiry-field.ts';
import { lineEndsIn } from './line-reader.ts';
import { columnOfField } from './nested-columns.ts';

/** How a table of values separated by a character is laid out. */
export interface TableShape {
  readonly separator: string;
  /** Lines before the first record: a title, the heading. */
  readonly linesBefore: number;
  /** Cells in a row; further ones must be empty. */
  readonly width: number;
  /** Positions of the columns with keys and values, and of those that tell how a row is encoded and when it expires. */
  readonly key: number;
  readonly value: number;
  readonly encoding: number | undefined;
  readonly expiry?: number | undefined;
  /** For documents: the columns that make their keys, each with the name that the user has given. */
  readonly keyColumns?: ReadonlyMap<number, string>;
  /** Whether a space follows each separator, as in hand-typed files; it belongs to no cell then. */
  readonly isSpaced: boolean;
  /** Whether quotes are ordinary characters. */
  readonly keepsQuotes?: boolean | undefined;
  /** The cells in quotes that are refused, since the quotes may be their own: all, or those that need none. */
  readonly doubtedQuotes?: 'all' | 'needless' | undefined;
  /** The heading, which may stand in the middle again where files were put together. */
  readonly heading: readonly string[] | undefined;
}

/** The user's options for reading a table. */
export interface TableOptions {
  /** Names of columns, or without a heading their numbers from 1 on. */
  readonly key?: string | undefined;
  readonly value?: string | undefined;
  readonly separator?: string | undefined;
  /** Whether there is a heading; told from the table unless given. */
  readonly header?: boolean | undefined;
  readonly quotes?: 'keep' | 'remove' | undefined;
  /** Whole rows are stored, so that there is no column of values. `key` may then name several columns, and none if it is absent. */
  readonly documents?: boolean | undefined;
}

/** Comma, semicolon where the comma is for decimals, tab, and the bar of databases. */
const separators = [',', ';', '\t', '|'];
/** Rows that are looked at: a title may stand above the heading. */
export const rowsLookedAt = 10;

/** One row of the first lines, with the line that it ends in. */
interface SampleRow {
  readonly cells: readonly string[];
  readonly line: number;
  /** Whether a quote stands in it. */
  readonly hasQuotes: boolean;
}

/**
 * Finds the separator, the heading and the columns of a table from its first lines.
 *
 * @throws {CommandError} that says what was seen and which option decides, when they leave it open.
 */
export function tableShape(
  sample: string,
  name: string,
  options: TableOptions & Pick<TableShape, 'keepsQuotes'>,
): TableShape {
  const { keepsQuotes = false } = options;
  const { candidates, found } = possibleShapes(sample, options);
  const [shape, other] = found;
  if (shape !== undefined && other === undefined)
    return { ...shape, keepsQuotes, doubtedQuotes: keepsQuotes ? undefined : shape.doubtedQuotes };
  if (shape !== undefined) {
    throw new CommandError(`${name} can be read with more than one separator`, exitCode.badData, {
      hint: `--separator decides; found ${found.map(({ separator }) => JSON.stringify(separator)).join(' and ')}`,
    });
  }
  throw refusal(name, candidates, options);
}

/** Whether the table has the columns for keys and for values, and no other. */
export function hasOnlyPairColumns(sample: string, options: TableOptions): boolean {
  return possibleShapes(sample, options).found.some((shape) => furtherColumnOf(shape, shape.heading ?? []) === -1);
}

/** The first column in which a row has something that is no part of a pair; -1 if there is none. */
export function furtherColumnOf({ encoding, expiry, key, value }: TableShape, row: readonly string[]): number {
  return row.findIndex((cell, at) => cell.trim() !== '' && ![key, value, encoding, expiry].includes(at));
}

function possibleShapes(sample: string, options: TableOptions & Pick<TableShape, 'keepsQuotes'>) {
  const { keepsQuotes = false } = options;
  const text = sample.replace(/^\ufeff/, '');
  const told = /^"?sep=(.)"?\r?\n/i.exec(text)?.[1];
  const chosen = options.separator ?? told;
  const candidates = (chosen === undefined ? separators : [chosen]).map((separator) => ({
    separator,
    rows: firstRows(text, separator, keepsQuotes),
  }));
  const found = candidates.flatMap(({ separator, rows }) => {
    const shape = options.header === false ? bareShape(rows, separator, options) : namedShape(rows, separator, options);
    return shape === undefined ? [] : [shape];
  });
  if (options.documents !== true) return { candidates, found };
  // Every separator fits a table of one column. A heading without a name to go by is the first that some separator finds.
  const wide = found.filter(({ width }) => width > 1);
  if (wide.length > 0)
    return { candidates, found: wide.filter((shape) => wide.every((other) => shape.linesBefore <= other.linesBefore)) };
  const mayBeTitle =
    !hasKeyName(options) && options.header !== true && candidates.some(({ rows }) => widthOf(rows) > 1);
  return { candidates, found: mayBeTitle ? [] : found.slice(0, 1) };
}

function hasKeyName({ key }: TableOptions): boolean {
  return key !== undefined && key.trim() !== '';
}

function firstRows(text: string, separator: string, keepsQuotes: boolean): readonly SampleRow[] {
  // The last line may be cut off.
  const whole =
    text.length < 1_000 ? text : text.slice(0, Math.max(text.lastIndexOf('\n'), text.lastIndexOf('\r')) + 1);
  const bytes = Buffer.from(whole || text);
  const rows = parse(bytes, {
    delimiter: separator,
    record_delimiter: ['\r\n', '\n', '\r'],
    relax_column_count: true,
    quote: !keepsQuotes,
    relax_quotes: true,
    skip_empty_lines: true,
    skip_records_with_error: true,
    info: true,
    raw: true,
    to: rowsLookedAt,
  }) as unknown as readonly {
    readonly record: readonly string[];
    readonly raw: string;
    readonly info: { readonly bytes: number };
  }[];
  return rows
    .map(({ record, raw, info }) => ({
      cells: record,
      // The parser's own count takes a carriage return and a newline inside quotes for two lines.
      line:
        lineEndsIn(bytes.subarray(0, info.bytes - 1)) +
        (bytes.toString('latin1', info.bytes - 2, info.bytes) === '\r\n' ? 0 : 1),
      hasQuotes: raw.includes('"'),
    }))
    .filter(({ cells }) => !(cells.length === 1 && /^sep=/i.test(cells[0] ?? '')));
}

/** The shape by a heading with the wanted names, above which nothing stands but titles. */
function namedShape(rows: readonly SampleRow[], separator: string, options: TableOptions): TableShape | undefined {
  const { key: keyName = 'key', value: valueName = 'value', documents = false } = options;
  for (const { cells, hasQuotes, line } of rows) {
    if (documents && !hasKeyName(options) && options.header !== true && isPaddedTitle(cells)) continue;
    const names = cells.map(plainName);
    const keyNames = documents ? keyNamesOf(options.key, (name) => fieldColumn(cells, name) !== -1) : [];
    const keyColumns = new Map(keyNames.map((name) => [fieldColumn(cells, name), name]));
    const [key = -1] = documents ? keyColumns.keys() : [names.indexOf(plainName(keyName))];
    const value = documents ? key : names.indexOf(plainName(valueName));
    if (documents ? !keyColumns.has(-1) : key !== -1 && value !== -1) {
      const isSpaced = cells.slice(1).every((cell) => cell.startsWith(' '));
      const isOurs = plainName(keyName) === 'key' && options.value === undefined;
      const ours = (name: string) => (isOurs && names.includes(name) ? names.indexOf(name) : undefined);
      return {
        separator,
        linesBefore: line,
        width: names.length,
        key,
        value,
        keyColumns,
        // Who writes quotes that a cell does not need writes them in the heading too.
        doubtedQuotes: separator === '\t' && !hasQuotes && options.quotes === undefined ? 'needless' : undefined,
        encoding: ours('encoding'),
        expiry: ours(plainName(expiryField)),
        isSpaced,
        heading: isSpaced ? cells.map(withoutQuotes) : cells,
      };
    }
    if (!isTitle(cells)) return undefined;
  }
  return undefined;
}

/** The column of a field, whose heading may name a type. Names that differ only in case are different fields. */
function fieldColumn(cells: readonly string[], field: string): number {
  const names = cells.map((cell) => typedName(withoutQuotes(cell)).name);
  const exact = [columnOfField(field), field].find((name) => names.includes(name));
  return exact === undefined ? names.map(plainName).indexOf(plainName(field)) : names.indexOf(exact);
}

/** The shape of a table that begins with its first record. */
function bareShape(rows: readonly SampleRow[], separator: string, options: TableOptions): TableShape | undefined {
  const [first] = rows;
  const key = Number(options.key ?? 1) - 1;
  const value = Number(options.value ?? 2) - 1;
  const width = first?.cells.length ?? 0;
  if (!(key >= 0 && value >= 0 && key < width && value < width)) return undefined;
  // Two columns are meant unless others are named: a comma in a text is no separator.
  const isNamed = options.key !== undefined || options.value !== undefined;
  if (rows.some(({ cells }) => (isNamed ? cells.length !== width : cells.length !== 2))) return undefined;
  return { separator, linesBefore: 0, width, key, value, encoding: undefined, isSpaced: false, heading: undefined };
}

function refusal(
  name: string,
  candidates: readonly { readonly separator: string; readonly rows: readonly SampleRow[] }[],
  { key, value, header, documents }: TableOptions,
): CommandError {
  const widest = candidates.reduce((best, next) => (widthOf(next.rows) > widthOf(best.rows) ? next : best));
  const cells = widest.rows.find((row) => row.cells.length > 1)?.cells ?? widest.rows[0]?.cells ?? [];
  const seen = cells.map((cell) => JSON.stringify(cell.slice(0, 40))).join(', ');
  if (header === false) {
    return new CommandError(`${name} has no two columns; its first line reads ${seen}`, exitCode.badData, {
      hint: '--separator names the column separator, --key and --value their numbers',
    });
  }
  if (documents === true && key === undefined) {
    return new CommandError(
      `${name} begins with a line of one cell, which may be a title or its heading`,
      exitCode.badData,
      {
        hint: 'delete a title; --header takes the line for the heading',
      },
    );
  }
  if (documents === true) {
    return new CommandError(
      `${name} has no column ${JSON.stringify(key)}; its first line reads ${seen}`,
      exitCode.badData,
      {
        hint: '--key NAME chooses the column of the keys, --generate-keys makes keys, and --separator names the column separator',
      },
    );
  }
  const wanted = `${JSON.stringify(key ?? 'key')} and ${JSON.stringify(value ?? 'value')}`;
  return new CommandError(`${name} has no columns ${wanted}; its first line reads ${seen}`, exitCode.badData, {
    hint: '--key NAME and --value NAME choose columns; --in COLLECTION with --key NAME or --generate-keys stores whole rows; --no-header says that the first line is a record',
  });
}

function widthOf(rows: readonly SampleRow[]): number {
  return Math.max(0, ...rows.map(({ cells }) => cells.length));
}

/** Whether a row above a heading may be a title: it fills one cell at most. */
export function isTitle(cells: readonly string[]): boolean {
  return cells.filter((cell) => cell.trim() !== '').length <= 1;
}

/** Whether a row is blank, or has only empty cells behind its first one, as a spreadsheet saves a title. */
function isPaddedTitle(cells: readonly string[]): boolean {
  return cells.slice(cells.length > 1 ? 1 : 0).every((cell) => cell.trim() === '');
}

/** A column's name as it is compared. */
export function plainName(name: string): string {
  return withoutQuotes(name).trim().toLowerCase();
}

/** A cell whose quotes were not taken for such, because a space stands before them. */
function withoutQuotes(cell: string): string {
  return cell.trimStart().replace(/^"(.*)"$/, '$1');
}
