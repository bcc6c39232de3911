import { collectionLimits } from '../collection-limits.ts';
import { CommandError } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import {
  type Ambiguity,
  ColumnSurvey,
  type ColumnType,
  cellJson,
  columnTypes,
  isPlainNumber,
  type NumberStyle,
  typedName,
} from './column-type.ts';
import { copyNull, textOfCopyCell } from './copy-text.ts';
import { mongoKeyField, objectIdOfCell } from './extended-json.ts';
import { columnOfField, membersOfCells, namesOfColumn, overlapOf, type PlacedCell } from './nested-columns.ts';
import { backslashDoubt, documentRecord, malformed, type RecordLine, withinLimits } from './record-line.ts';
import type { TableShape } from './table-shape.ts';

/** The user's options for the cells of documents. */
export interface ColumnOptions {
  /** Such as `zip:text,price:number`. */
  readonly types?: string | undefined;
  readonly decimalComma?: boolean | undefined;
  /** The spellings of a missing value, such as `NA,n/a`. */
  readonly null?: string | undefined;
}

/** How a table writes an empty text, an absent field and special characters. */
export interface CellStyle {
  /** `escapes` is the text format of psql. If it is not known, a cell that psql may have written with an escape is refused. */
  readonly backslashes: 'keep' | 'escapes' | undefined;
  /** Where even the heading stands in quotes, `""` is an empty cell like any other. */
  readonly quotesAll: boolean;
}

interface Column {
  readonly name: string;
  /** Of several columns without a name, only the first can have a field. */
  readonly hasField: boolean;
  /** The names on the way to the column's field. */
  readonly names: readonly string[];
  /** The type that the heading or the user has given. */
  type: ColumnType | undefined;
  /** Whether the type is only the default for keys. */
  isAssumed?: boolean;
  readonly survey: ColumnSurvey;
}

const shown = (text: string): string => JSON.stringify(text.slice(0, 40));
const typeOf = ({ type, survey }: Column): ColumnType => type ?? survey.type;

/** Makes documents of the rows of a table. All rows are surveyed before the first is converted. */
export class DocumentColumns {
  readonly #columns: readonly Column[];
  readonly #keys: readonly Column[];
  readonly #nulls: ReadonlySet<string>;
  readonly #style: NumberStyle & CellStyle;
  readonly #hasObjectIds: boolean;

  /** @throws {CommandError} for a heading that cannot name fields, and for types that do not fit it. */
  constructor(file: string, table: TableShape, { types, decimalComma, null: nulls }: ColumnOptions, style: CellStyle) {
    this.#style = { ...style, separator: table.separator, decimalComma };
    this.#nulls = new Set(nulls?.split(',').map((spelling) => spelling.trim()));
    const heading = (table.heading ?? []).map(typedName);
    const firstUnnamed = heading.findIndex(({ name }) => name === '');
    this.#columns = heading.map(({ name: own, type }, at) => {
      // The heading may spell a key's column in another case.
      const key = table.keyColumns?.get(at);
      const name = key !== undefined && own !== columnOfField(key) ? key : own;
      const hasField = own !== '' || at === firstUnnamed;
      return { name, hasField, names: namesOfColumn(name), type, survey: new ColumnSurvey(this.#style) };
    });
    this.#keys = [...(table.keyColumns?.keys() ?? [])].map((at) => this.#columns[at]!);
    const [key, second] = this.#keys;
    if (key !== undefined && second === undefined) {
      key.isAssumed = key.type === undefined;
      key.type ??= 'text';
    }
    const names = this.#columns.filter(({ hasField }) => hasField).map(({ name }) => name);
    const [outer, inner] = overlapOf(names) ?? [];
    if (outer !== undefined && inner !== undefined) {
      const columns = outer === inner ? shown(outer) : `for one field, ${shown(outer)} and ${shown(inner)}`;
      throw new CommandError(`${file} has two columns ${columns}`, exitCode.badData);
    }
    this.#hasObjectIds = names.includes(mongoKeyField);
    for (const given of types?.split(',') ?? []) {
      const { name, type } = typedName(given);
      const column = this.#columns.find((each) => each.name === name);
      if (column === undefined || type === undefined) {
        throw new CommandError(`--types: ${shown(given)} is not COLUMN:TYPE`, exitCode.usage, {
          hint: `the columns are ${names.map(shown).join(', ')}; the types are ${columnTypes.join(', ')}`,
        });
      }
      column.type = type;
      column.isAssumed = false;
    }
  }

  /** Whether some column's type depends on its cells. */
  get needsSurvey(): boolean {
    return this.#columns.some(({ type }) => type === undefined);
  }

  /** Counts the cells of a row, unless it is a bad line whatever types its columns get. Returns why it is one. */
  survey(row: readonly string[], isQuoted: (column: number) => boolean, line: number): RecordLine {
    const record = withinLimits(
      this.#recordOf(row, isQuoted, ({ type }) => type ?? 'text'),
      collectionLimits,
    );
    if (record.type !== 'record') return record;
    for (const [at, { type, survey }] of this.#columns.entries()) {
      const cell = row[at] ?? '';
      const isNull = this.#nulls.has(cell.trim()) || (cell === copyNull && this.#style.backslashes !== 'keep');
      if (type === undefined && !isNull) survey.add(cell, line);
    }
    return record;
  }

  /** The columns with their types, as `--types` takes them. */
  get types(): string {
    const used = this.#columns.filter(({ name, survey, type }) => name !== '' || type !== undefined || !survey.isEmpty);
    return used.map((column) => `${column.name}:${typeOf(column)}`).join(',');
  }

  /** By field, the types that neither the heading nor the user has given. */
  get guessedTypes(): ReadonlyMap<string, ColumnType> {
    const guessed = this.#columns.filter(({ isAssumed, survey }) => isAssumed === true || !survey.isEmpty);
    return new Map(guessed.map((column) => [column.name, typeOf(column)]));
  }

  /** @throws {CommandError} if the surveyed cells can be read in two ways. */
  refuseAmbiguity(file: string): void {
    const open = this.#columns.flatMap(({ name, survey: { ambiguity } }) =>
      ambiguity ? [{ name, ...ambiguity }] : [],
    );
    if (open.length === 0) return;
    const reasons = open.map(({ name, reason }) => `the column ${shown(name)} of ${file} ${reason}`);
    const types = (type?: ColumnType) =>
      `--types ${open.map((column) => `${column.name}:${type ?? column.type}`).join()}`;
    const ways = new Set([
      ...open.flatMap((column) => this.#adviceFor(column)),
      `${types('text')} or ${types()} decides`,
    ]);
    throw new CommandError(reasons.join('; '), exitCode.badData, { hint: [...ways].join('; ') });
  }

  #adviceFor({ cell }: Ambiguity): string[] {
    if (cell === undefined) return [];
    if (this.#isDecimalComma(cell))
      return [`--decimal-comma reads ${cell} as ${cell.replace(',', '.')}; separators of thousands have to be removed`];
    return /^(?!#).*(?:\p{N}|,)/su.test(cell)
      ? []
      : [`--null ${/^\w[\w/]*$/.test(cell) ? cell : `'${cell.slice(0, 40)}'`} names a missing value`];
  }

  #isDecimalComma(cell: string): boolean {
    return this.#style.decimalComma !== true && /^-?\d+,\d+$/.test(cell);
  }

  /** Says why columns that look like numbers are none. */
  get doubts(): string[] {
    return this.#columns.flatMap(({ name, survey: { doubtfulCell: cell } }) => {
      if (cell === undefined) return [];
      const isComma = this.#isDecimalComma(cell);
      return `column ${shown(name)} stays text because of ${shown(cell)}${isComma ? '; --decimal-comma reads that as a fraction' : ''}`;
    });
  }

  recordOf(row: readonly string[], isQuoted: (column: number) => boolean): RecordLine {
    return this.#recordOf(row, isQuoted, typeOf);
  }

  #recordOf(
    row: readonly string[],
    isQuoted: (column: number) => boolean,
    typeFor: (column: Column) => ColumnType,
  ): RecordLine {
    const cells: PlacedCell[] = [];
    const keyFields: (string | undefined)[] = this.#keys.map(() => undefined);
    for (const [at, column] of this.#columns.entries()) {
      const type = typeFor(column);
      // R writes the text "NA" in quotes, and a missing value without.
      if (this.#nulls.has((row[at] ?? '').trim()) && !(type === 'text' && isQuoted(at))) continue;
      const cell = this.#textOf(row[at] ?? '');
      if (typeof cell === 'object') return cell;
      if (
        cell === undefined ||
        (cell.trim() === '' && !(type === 'text' && this.#isBlankText(cell, column, () => isQuoted(at))))
      )
        continue;
      if (!column.hasField)
        return malformed(`column ${at + 1} holds ${shown(cell)}, but is a second one without a name in the heading`);
      const json = cellJson(cell, type, this.#style);
      // Beyond the preview of a stream, a column of numbers may yet bring `007`.
      const isUnforeseen = column.type === undefined && type === 'number' && !isPlainNumber(cell.trim(), this.#style);
      if (json === undefined || isUnforeseen) {
        return malformed(`${shown(cell)} does not fit the column ${column.name}:${type}; --types chooses another type`);
      }
      cells.push([column.names, json]);
      if (this.#keys.includes(column)) keyFields[this.#keys.indexOf(column)] = json;
    }
    return documentRecord(
      membersOfCells(cells),
      this.#keys.map(({ name }) => name),
      keyFields,
    );
  }

  /** The text of a cell, `undefined` for NULL, or the line's refusal. */
  #textOf(cell: string): string | undefined | RecordLine {
    const { backslashes } = this.#style;
    if (backslashes === 'keep' || !cell.includes('\\')) return (this.#hasObjectIds && objectIdOfCell(cell)) || cell;
    const text = textOfCopyCell(cell);
    if (backslashes === undefined) return text !== undefined || cell === copyNull ? malformed(backslashDoubt) : cell;
    if (cell === copyNull) return undefined;
    return (
      text ?? malformed(`${shown(cell)} has a backslash that begins no escape; --backslashes keep takes it as it is`)
    );
  }

  /** Whether a blank cell in a column of text stands for a text, and not for an absent field. */
  #isBlankText(cell: string, column: Column, isQuoted: () => boolean): boolean {
    const { backslashes, quotesAll } = this.#style;
    if (column.name === '' || this.#keys.includes(column)) return false;
    return backslashes === 'escapes' || (cell === '' ? !quotesAll && isQuoted() : !column.survey.isEmpty);
  }
}
