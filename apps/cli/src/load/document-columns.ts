import { CommandError } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import {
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
import { backslashDoubt, documentRecord, malformed, type RecordLine } from './record-line.ts';
import { notUtf8 } from './table-records.ts';
import type { TableShape } from './table-shape.ts';

/** The user's options for the cells of documents. */
export interface ColumnOptions {
  /** The field that holds a document's key. The heading may spell its column in another case. */
  readonly key?: string | undefined;
  /** Such as `zip:text,price:number`. */
  readonly types?: string | undefined;
  readonly decimalComma?: boolean | undefined;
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
  readonly #key: Column;
  readonly #style: NumberStyle & CellStyle;
  readonly #hasObjectIds: boolean;
  /** A `\N` that the file's beginning did not show changes what its empty cells and its quotes mean. */
  #hasUnforeseenNull = false;

  /** @throws {CommandError} for a heading that cannot name fields, and for types that do not fit it. */
  constructor(file: string, table: TableShape, { key, types, decimalComma }: ColumnOptions, style: CellStyle) {
    this.#style = { ...style, separator: table.separator, decimalComma };
    this.#columns = (table.heading ?? []).map((cell, at) => {
      const { name: own, type } = typedName(cell);
      const name = at === table.key && key !== undefined && own !== columnOfField(key) ? key : own;
      return { name, names: namesOfColumn(name), type, survey: new ColumnSurvey(this.#style) };
    });
    this.#key = this.#columns[table.key]!;
    this.#key.isAssumed = this.#key.type === undefined;
    this.#key.type ??= 'text';
    const names = this.#columns.map(({ name }) => name).filter((name) => name !== '');
    if (names.some((name) => name.includes('\ufffd')))
      throw new CommandError(`the heading of ${file} is ${notUtf8}`, exitCode.badData);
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

  survey(row: readonly string[]): void {
    for (const [at, { type, survey }] of this.#columns.entries()) {
      const cell = row[at] ?? '';
      this.#hasUnforeseenNull ||= cell === copyNull && this.#style.backslashes === undefined;
      if (type === undefined && (cell !== copyNull || this.#style.backslashes === 'keep')) survey.add(cell);
    }
  }

  /** The columns with their types, as `--types` takes them. */
  get types(): string {
    return this.#columns.flatMap((column) => (column.name === '' ? [] : `${column.name}:${typeOf(column)}`)).join(',');
  }

  /** By field, the types that neither the heading nor the user has given. */
  get guessedTypes(): ReadonlyMap<string, ColumnType> {
    const guessed = this.#columns.filter(({ isAssumed, survey }) => isAssumed === true || !survey.isEmpty);
    return new Map(guessed.map((column) => [column.name, typeOf(column)]));
  }

  /** @throws {CommandError} if the surveyed cells can be read in two ways. */
  refuseAmbiguity(file: string): void {
    if (this.#hasUnforeseenNull) throw new CommandError(`${file} has a cell \\N: ${backslashDoubt}`, exitCode.badData);
    for (const { name, survey } of this.#columns) {
      if (survey.ambiguity === undefined) continue;
      throw new CommandError(`the column ${shown(name)} of ${file} ${survey.ambiguity}`, exitCode.badData, {
        hint: `--types ${name}:text or --types ${name}:${survey.type} decides`,
      });
    }
  }

  /** Says why columns that look like numbers are none. */
  get doubts(): string[] {
    return this.#columns.flatMap(({ name, survey: { doubtfulCell: cell } }) => {
      if (cell === undefined) return [];
      const isComma = this.#style.decimalComma !== true && /^-?\d+,\d+$/.test(cell);
      return `column ${shown(name)} stays text because of ${shown(cell)}${isComma ? '; --decimal-comma reads that as a fraction' : ''}`;
    });
  }

  recordOf(row: readonly string[], isQuoted: (column: number) => boolean): RecordLine {
    const cells: PlacedCell[] = [];
    let key: string | undefined;
    for (const [at, column] of this.#columns.entries()) {
      const cell = this.#textOf(row[at] ?? '');
      if (typeof cell === 'object') return cell;
      if (cell === undefined || (cell.trim() === '' && !this.#isBlankText(cell, column, isQuoted(at)))) continue;
      if (cell.includes('\ufffd')) return malformed(notUtf8);
      if (column.name === '') return malformed(`column ${at + 1} holds ${shown(cell)}, but has no name in the heading`);
      const type = typeOf(column);
      const json = cellJson(cell, type, this.#style);
      // Beyond the preview of a stream, a column of numbers may yet bring `007`.
      const isUnforeseen = column.type === undefined && type === 'number' && !isPlainNumber(cell.trim(), this.#style);
      if (json === undefined || isUnforeseen) {
        return malformed(`${shown(cell)} does not fit the column ${column.name}:${type}; --types chooses another type`);
      }
      cells.push([column.names, json]);
      if (column === this.#key) key = json;
    }
    return documentRecord(membersOfCells(cells), this.#key.name, key);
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

  /** Whether a blank cell stands for a text, and not for an absent field. */
  #isBlankText(cell: string, column: Column, isQuoted: boolean): boolean {
    const { backslashes, quotesAll } = this.#style;
    const isWritten = backslashes === 'escapes' || (cell === '' ? !quotesAll && isQuoted : !column.survey.isEmpty);
    return isWritten && typeOf(column) === 'text' && column.name !== '' && column !== this.#key;
  }
}
