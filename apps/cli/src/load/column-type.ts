import { compactJson } from './json-members.ts';

/** The prefix that keeps a spreadsheet from taking a text for a formula. */
export const formulaGuard = "'";

/** How the cells of a column become fields. `guarded` is text that may have `formulaGuard` in front. */
export const columnTypes = ['text', 'number', 'boolean', 'json', 'guarded'] as const;

/** One of `columnTypes`. */
export type ColumnType = (typeof columnTypes)[number];

/** How a table writes its numbers. */
export interface NumberStyle {
  readonly decimalComma?: boolean | undefined;
  readonly separator: string;
}

/** Takes a heading such as `zip:text` apart. */
export function typedName(heading: string): { readonly name: string; readonly type: ColumnType | undefined } {
  const text = heading.trim();
  const type = columnTypes.find((each) => text.endsWith(`:${each}`));
  return { name: type === undefined ? text : text.slice(0, -type.length - 1), type };
}

/** A text without its guard. */
export function unguarded(text: string): string {
  return text.startsWith(formulaGuard) ? text.slice(formulaGuard.length) : text;
}

/** PostgreSQL writes `t` and `f`. */
const booleans = new Map(Object.entries({ true: 'true', false: 'false', t: 'true', f: 'false' }));

/** The JSON text of a cell; `undefined` when the cell does not have the type. */
export function cellJson(cell: string, type: ColumnType, style: NumberStyle): string | undefined {
  if (type === 'number') return numberJson(cell.trim(), style);
  if (type === 'boolean') return booleans.get(cell.trim().toLowerCase());
  if (type === 'json') return compactJson(cell);
  return JSON.stringify(type === 'guarded' ? unguarded(cell) : cell);
}

function numberJson(text: string, { decimalComma }: NumberStyle): string | undefined {
  if (text.includes(decimalComma === true ? '.' : ',')) return undefined;
  const [, minus = '', digits] =
    /^(?:\+|(-))?((?:\d+(?:\.\d+)?|\.\d+)(?:e[+-]?\d+)?)$/i.exec(text.replace(',', '.')) ?? [];
  return Number.isFinite(Number(digits)) ? minus + `0${digits}`.replace(/^0+(?=\d)/, '') : undefined;
}

/** Whether a program would print the number as it is written, apart from zeros that end a fraction. `007`, `+49` and `1e5` are not. */
export function isPlainNumber(text: string, style: NumberStyle): boolean {
  const json = numberJson(text, style);
  if (json !== text.replace(',', '.') || json.length > 40 || Math.abs(Number(json)) > Number.MAX_SAFE_INTEGER)
    return false;
  return String(Number(json)) === (json.includes('.') ? json.replace(/\.?0*$/, '') : json);
}

/** A column with more different fractions than these holds no versions. */
const maxFractions = 10_000;

/** Finds the one type that all cells of a column have, so that `12345` stays text below `01234`. */
export class ColumnSurvey {
  readonly #style: NumberStyle;
  #isEmpty = true;
  #isBoolean = true;
  #isOnlyF = true;
  #hasNumeral = false;
  #firstNonNumber: string | undefined;
  /** A cell such as `1.234`, whose sign may group thousands, and whether another cell shows that it does not. */
  #firstGrouped: string | undefined;
  #hasFraction = false;
  /** The first spelling of each fraction. */
  readonly #fractions = new Map<number, string>();
  #twins: readonly [string, string] | undefined;

  constructor(style: NumberStyle) {
    this.#style = style;
  }

  add(cell: string): void {
    const text = cell.trim();
    if (text === '') return;
    this.#isEmpty = false;
    // A capital letter is no work of PostgreSQL, and may be a size or a sex.
    this.#isBoolean &&= booleans.has(text.length === 1 ? text : text.toLowerCase());
    this.#isOnlyF &&= text === 'f';
    this.#hasNumeral ||= /^[-+−(\p{Sc}\s.]*\d[\d.,'’\s]*(e[+-]?\d+)?[-%)\p{Sc}]?$/iu.test(text);
    if (this.#firstNonNumber !== undefined) return;
    if (!isPlainNumber(text, this.#style)) this.#firstNonNumber = text;
    // Semicolons separate cells where the comma is for decimals.
    else if (this.#style.separator === ';' && /^-?[1-9]\d{0,2}\.\d{3}$/.test(text)) this.#firstGrouped ??= text;
    else this.#hasFraction ||= text.includes('.');
    if (this.#firstNonNumber === undefined && /[.,]/.test(text)) this.#addFraction(text);
  }

  get isEmpty(): boolean {
    return this.#isEmpty;
  }

  /** What makes the column's type a matter for the user, as the end of a sentence about the column. */
  get ambiguity(): string | undefined {
    if (this.#isOnlyF && !this.#isEmpty) return "has only f, which may be a letter or PostgreSQL's false";
    // Such cells may be versions, as `1.10` and `1.1` are.
    if (this.type !== 'number' || this.#twins === undefined) return undefined;
    return `has ${this.#twins.join(' and ')}, which are equal as numbers`;
  }

  get type(): 'text' | 'number' | 'boolean' {
    if (this.#isEmpty) return 'text';
    if (this.#isBoolean) return 'boolean';
    return this.#obstacle === undefined ? 'number' : 'text';
  }

  /** The cell for which the column stays text, if the user may have expected numbers. */
  get doubtfulCell(): string | undefined {
    return this.#hasNumeral ? this.#obstacle : undefined;
  }

  #addFraction(text: string): void {
    const number = Number(text.replace(',', '.'));
    const first = this.#fractions.get(number);
    if (first !== undefined && first !== text) this.#twins ??= [first, text];
    else if (this.#fractions.size < maxFractions) this.#fractions.set(number, text);
  }

  get #obstacle(): string | undefined {
    return this.#firstNonNumber ?? (this.#hasFraction ? undefined : this.#firstGrouped);
  }
}
