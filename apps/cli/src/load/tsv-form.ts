// TSV has two forms. Spreadsheets write a table, with a heading, quotes and plain backslashes. `scan` writes bare lines with escapes.
import { CommandError } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import { unescapeTsvField } from '../tsv-field.ts';
import type { RecordShape } from './record-line.ts';
import { isTitle, plainName, rowsLookedAt, type TableOptions, type TableShape, tableShape } from './table-shape.ts';
import type { TextInput } from './text-input.ts';

type TsvOptions = RecordShape & TableOptions;

const columnName = /^\p{L}[\p{L} _.()/%#-]{1,39}$/u;
const usualKeyColumns = ['id', 'key', 'name'];
const windowsPath = /\b[A-Za-z]:\\[^\\]/;

/** The options as they apply to TSV. */
export function tabbed<Options extends TsvOptions>(options: Options): Options & Pick<TableShape, 'keepsQuotes'> {
  return { ...options, separator: options.separator ?? '\t', keepsQuotes: options.quotes === 'keep' };
}

/** TSV is a table where it has a heading or quotes that only spreadsheets write; otherwise lines as `scan` prints them. @throws {CommandError} if it may have a heading. */
export function tsvTableOf(
  input: TextInput,
  options: TsvOptions,
  note: (text: string) => void,
): TableShape | undefined {
  const sample = input.sample.toString('utf8');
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
  if (header === undefined && options.encoding === 'utf8') refusePossibleHeading(input, rows);
  const isQuoted = quotes === 'remove' || (quotes === undefined && hasTableQuotes(lines));
  return isQuoted ? tableShape(sample, input.name, { ...layout, header: false }) : undefined;
}

/** What the lines of TSV that is no table mean, and whether `scan` may have printed them. */
export function tsvLinesOf(
  input: TextInput,
  { backslashes }: TsvOptions,
): Pick<RecordShape, 'backslashes'> & { readonly isScanned: boolean } {
  const isScanned = looksScanned(input);
  // Nothing in a file tells `docs\readme` from an escape, while a pipe mostly comes from `scan`.
  const hasEscapes = isScanned && !input.isResumable && !windowsPath.test(input.sample.toString('latin1'));
  return { isScanned, backslashes: backslashes ?? (hasEscapes ? 'escapes' : undefined) };
}

/** Two words may be the names of columns. Only a pipe that looks like the output of `scan` gets the benefit of the doubt. */
function refusePossibleHeading(input: TextInput, rows: readonly (readonly string[])[]): void {
  const cells = rows.find((row) => !isTitle(row)) ?? [];
  const names = cells.map(plainName);
  if (names.length !== 2 || !names.every((name) => columnName.test(name))) return;
  // A heading has a row below it, which a pipe may not have brought yet.
  if (input.isResumable && cells === rows.at(-1)) return;
  if (!input.isResumable && looksScanned(input) && !usualKeyColumns.includes(names[0] as string)) return;
  const [key, value] = names.map((name) => JSON.stringify(name));
  throw new CommandError(`${input.name} begins with "${cells.join('\\t')}", which may be a heading`, exitCode.badData, {
    hint: `--key ${key} --value ${value} takes that for the names of the columns, --no-header for a record`,
  });
}

/** `scan` writes no byte order mark and no carriage return. */
function looksScanned({ sample }: TextInput): boolean {
  const text = sample.toString('latin1');
  const rows = text.split('\n').flatMap((line) => (line === '' ? [] : [line.split('\t')]));
  return !/^\xef\xbb\xbf|\r/.test(text) && mayBeScanned(rows, 'latin1');
}

function isHeading(cells: readonly string[]): boolean {
  const names = cells.map(plainName);
  return names.includes('key') && names.includes('value');
}

/** Whether the first rows are as `scan` prints them: two cells each, in the order of their keys. The last row may be cut off. */
function mayBeScanned(rows: readonly (readonly string[])[], charset: 'utf8' | 'latin1' = 'utf8'): boolean {
  const keys = rows.map(([key = '']) => unescapeTsvField(Buffer.from(key, charset)));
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
