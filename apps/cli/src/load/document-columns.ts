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
import { documentRecord, malformed, type RecordLine } from './record-line.ts';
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

interface Column {
  readonly name: string;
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
  readonly #style: NumberStyle;

  /** @throws {CommandError} for a heading that cannot name fields, and for types that do not fit it. */
  constructor(file: string, table: TableShape, { key, types, decimalComma }: ColumnOptions) {
    this.#style = { separator: table.separator, decimalComma };
    this.#columns = (table.heading ?? []).map((cell, at) => ({
      ...typedName(cell),
      ...(at === table.key && key !== undefined ? { name: key } : {}),
      survey: new ColumnSurvey(this.#style),
    }));
    this.#key = this.#columns[table.key]!;
    this.#key.isAssumed = this.#key.type === undefined;
    this.#key.type ??= 'text';
    const names = this.#columns.map(({ name }) => name).filter((name) => name !== '');
    if (names.some((name) => name.includes('\ufffd')))
      throw new CommandError(`the heading of ${file} is ${notUtf8}`, exitCode.badData);
    const twice = names.find((name, at) => names.indexOf(name) !== at);
    if (twice !== undefined) throw new CommandError(`${file} has two columns ${shown(twice)}`, exitCode.badData);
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
    for (const [at, { type, survey }] of this.#columns.entries()) if (type === undefined) survey.add(row[at] ?? '');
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

  /** @throws {CommandError} if two cells would become one number. */
  refuseTwins(file: string): void {
    for (const { name, survey } of this.#columns) {
      if (survey.twins === undefined) continue;
      const text = `the column ${shown(name)} of ${file} has ${survey.twins.join(' and ')}, which are equal as numbers`;
      throw new CommandError(text, exitCode.badData, {
        hint: `--types ${name}:text or --types ${name}:number decides`,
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

  recordOf(row: readonly string[]): RecordLine {
    const members = new Map<string, string>();
    for (const [at, column] of this.#columns.entries()) {
      const cell = row[at] ?? '';
      if (cell.trim() === '') continue;
      if (cell.includes('\ufffd')) return malformed(notUtf8);
      if (column.name === '') return malformed(`column ${at + 1} holds ${shown(cell)}, but has no name in the heading`);
      const type = typeOf(column);
      const json = cellJson(cell, type, this.#style);
      // Beyond the preview of a stream, a column of numbers may yet bring `007`.
      const isUnforeseen = column.type === undefined && type === 'number' && !isPlainNumber(cell.trim(), this.#style);
      if (json === undefined || isUnforeseen) {
        return malformed(`${shown(cell)} does not fit the column ${column.name}:${type}; --types chooses another type`);
      }
      members.set(column.name, json);
    }
    return documentRecord(members, this.#key.name);
  }
}
