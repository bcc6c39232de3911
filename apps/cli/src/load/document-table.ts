import { assert, utf8BytesOf } from '@flotilla/runtime';
import { CommandError } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import { ColumnSurvey, type ColumnType, formulaGuard, typedName } from './column-type.ts';
import { objectIdOfCell } from './extended-json.ts';
import { type Members, stringOf } from './json-members.ts';
import { columnOfField } from './nested-columns.ts';
import { field } from './table-records.ts';
import { plainName } from './table-shape.ts';
import { hasLostCharacters, isFormula } from './table-writer.ts';

interface Column {
  /** The simplest type that holds all values so far. */
  type: ColumnType | undefined;
  /** What `load` would take the column for. */
  readonly survey: ColumnSurvey;
}

/** More fields than these are mostly ids, and would make a huge table of empty cells. */
const maxColumns = 1_000;
const advice = { hint: 'NDJSON and JSON can hold every document' };

/** Writes documents as rows that `load` reads back with the same values. All documents are surveyed before the first is written. */
export class DocumentTable {
  readonly #columns = new Map<string, Column>();
  readonly #keyName: string;
  readonly #separator: string;

  constructor(keyName: string, separator: ',' | '\t') {
    this.#keyName = keyName;
    this.#separator = separator;
    // The fields of a tuple get their columns as all others do.
    if (!keyName.includes(',')) this.#addColumn(keyName);
  }

  /** @throws {CommandError} for a field that can have no column. */
  survey(document: Members): void {
    for (const [name, json] of document) {
      const column = this.#columns.get(name) ?? this.#addColumn(name);
      const type = typeOf(json);
      column.type = commonType(column.type ?? type, type);
      column.survey.add(stringOf(json) ?? json);
    }
  }

  /** The first line. It names a column's type only where `load` would otherwise read something else. */
  get heading(): string {
    const cells = [...this.#columns].map(([field, { type = 'text', survey }]) => {
      const name = columnOfField(field);
      const detected = field === this.#keyName ? 'text' : survey.type;
      const isClear =
        type === detected &&
        survey.ambiguity === undefined &&
        typedName(name).type === undefined &&
        plainName(name) !== 'value';
      return isClear ? name : `${name}:${type}`;
    });
    return `\ufeff${this.#line(cells)}`;
  }

  row(document: Members): string {
    assert(
      [...document.keys()].every((name) => this.#columns.has(name)),
      'a document was surveyed before it is written',
    );
    return this.#line([...this.#columns].map(([name, { type }]) => cellOf(document.get(name) ?? '', type)));
  }

  #line(cells: readonly string[]): string {
    return `${cells.map(field).join(this.#separator)}\r\n`;
  }

  #addColumn(name: string): Column {
    if ((name !== '' && typeOf(JSON.stringify(name)) !== 'text') || name !== name.trim() || /[\r\n]/.test(name)) {
      throw new CommandError(`the field ${JSON.stringify(name)} cannot name a column`, exitCode.badData, advice);
    }
    if (this.#columns.size === maxColumns) {
      throw new CommandError(`the documents have more than ${maxColumns} different fields`, exitCode.badData, advice);
    }
    const column = { type: undefined, survey: new ColumnSurvey({ separator: this.#separator }) };
    this.#columns.set(name, column);
    return column;
  }
}

function typeOf(json: string): ColumnType {
  if (json === 'true' || json === 'false') return 'boolean';
  const text = stringOf(json);
  if (text === undefined) return Number.isFinite(Number(json)) ? 'number' : 'json';
  // An empty cell stands for an absent field.
  if (text.trim() === '' || hasLostCharacters(text) || utf8BytesOf(text) === undefined) return 'json';
  if (objectIdOfCell(text) !== undefined) return 'json';
  return isFormula(text) ? 'guarded' : 'text';
}

function commonType(one: ColumnType, other: ColumnType): ColumnType {
  if (one === other) return one;
  return [one, other].every((type) => type === 'text' || type === 'guarded') ? 'guarded' : 'json';
}

function cellOf(json: string, type: ColumnType | undefined): string {
  if (type === 'json') {
    return json.replace(/[\u007f\ufeff]/g, (sign) => `\\u${sign.charCodeAt(0).toString(16).padStart(4, '0')}`);
  }
  const text = stringOf(json) ?? json;
  return type === 'guarded' && (isFormula(text) || text.startsWith(formulaGuard)) ? formulaGuard + text : text;
}
