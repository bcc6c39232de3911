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

/** Whether a program would print the number as it is written, apart from zeros that end a fraction. `1e-04` is, but not `007`, `+49` and `1e5`. */
export function isPlainNumber(text: string, style: NumberStyle): boolean {
  const json = numberJson(text, style);
  if (json !== text.replace(',', '.') || json.length > 40 || Math.abs(Number(json)) > Number.MAX_SAFE_INTEGER)
    return false;
  if (/^-?\d(?:\.\d{1,14})?e[+-]\d\d?$/i.test(json)) return true;
  return String(Number(json)) === (json.includes('.') ? json.replace(/\.?0*$/, '') : json);
}

/** So many different fractions and texts of a column are remembered. One with more fractions holds no versions. */
const maxSpellings = 10_000;
const maxSpellingLength = 40;

/** A number in some spelling, such as `1,200`, `3,14` or `1e-04`. */
const numberLike =
  /^[-+]?(?:\d+(?:[.,]\d+)?|\.\d+|\d{1,3}(?:,\d{3})+(?:\.\d+)?|\d{1,3}(?:\.\d{3})+,\d+)(?:e[+-]?\d+)?$/i;

/** Why a column's type is a matter for the user. */
export interface Ambiguity {
  /** The end of a sentence about the column. */
  readonly reason: string;
  /** The type that the column may have instead of text. */
  readonly type: 'number' | 'boolean';
  /** The cell that does not have this type. */
  readonly cell?: string;
}

/** A cell, and the line of its row. */
interface Sighting {
  readonly text: string;
  readonly line: number;
}

/** Finds the one type that all cells of a column have, so that `12345` stays text below `01234`. */
export class ColumnSurvey {
  readonly #style: NumberStyle;
  #isEmpty = true;
  #isBoolean = true;
  #isOnlyF = true;
  #hasNumeral = false;
  /** Counts of the cells that are numbers in some spelling, of those that are `true` or `false`, and of the different others. */
  #numbers = 0;
  #booleans = 0;
  #others = 0;
  readonly #otherTexts = new Set<string>();
  /** Whether a cell is a whole number only in looks, as `007`, `+49` and a long id are, and whether all numbers are whole. */
  #hasCode = false;
  #isWhole = true;
  #firstNonBoolean: Sighting | undefined;
  #firstNonNumber: Sighting | undefined;
  /** A cell such as `1.234`, whose sign may group thousands, and whether another cell shows that it does not. */
  #firstGrouped: Sighting | undefined;
  #hasFraction = false;
  /** The first spelling of each fraction. */
  readonly #fractions = new Map<number, string>();
  #twins: readonly [string, string] | undefined;

  constructor(style: NumberStyle) {
    this.#style = style;
  }

  add(cell: string, line = 0): void {
    const text = cell.trim();
    if (text === '') return;
    this.#isEmpty = false;
    this.#count(text, line);
    // A capital letter is no work of PostgreSQL, and may be a size or a sex.
    this.#isBoolean &&= booleans.has(text.length === 1 ? text : text.toLowerCase());
    this.#isOnlyF &&= text === 'f';
    this.#hasNumeral ||= /^[-+−(\p{Sc}\s.]*\d[\d.,'’\s]*(e[+-]?\d+)?[-%)\p{Sc}]?$/iu.test(text);
    if (this.#firstNonNumber !== undefined) return;
    if (!isPlainNumber(text, this.#style)) this.#firstNonNumber = { text, line };
    // Semicolons separate cells where the comma is for decimals.
    else if (this.#style.separator === ';' && /^-?[1-9]\d{0,2}\.\d{3}$/.test(text))
      this.#firstGrouped ??= { text, line };
    else this.#hasFraction ||= text.includes('.');
    if (this.#firstNonNumber === undefined && /[.,]\d+$/.test(text)) this.#addFraction(text);
  }

  get isEmpty(): boolean {
    return this.#isEmpty;
  }

  /** Also a column with as many numbers, or booleans, as different other texts is ambiguous: `n/a` makes no text of prices. */
  get ambiguity(): Ambiguity | undefined {
    if (this.#isOnlyF && !this.#isEmpty) {
      return { reason: "has only f, which may be a letter or PostgreSQL's false", type: 'boolean' };
    }
    // Such cells may be versions, as `1.10` and `1.1` are.
    if (this.type === 'number' && this.#twins !== undefined) {
      return { reason: `has ${this.#twins.join(' and ')}, which are equal as numbers`, type: 'number' };
    }
    const type = this.#booleans > this.#numbers ? 'boolean' : 'number';
    const [count, odd] = type === 'number' ? [this.#numbers, this.#obstacle] : [this.#booleans, this.#firstNonBoolean];
    const areCodes = this.#hasCode && this.#isWhole;
    if (this.type !== 'text' || odd === undefined || count === 0 || count < this.#others || areCodes) return undefined;
    const cell = `${JSON.stringify(odd.text.slice(0, 40))} in line ${odd.line}`;
    const isNumber = type === 'number' && numberLike.test(odd.text);
    return {
      reason: isNumber ? `has ${cell}, which is no plain number` : `has ${type}s, but ${cell}`,
      type,
      cell: odd.text,
    };
  }

  get type(): 'text' | 'number' | 'boolean' {
    if (this.#isEmpty) return 'text';
    if (this.#isBoolean) return 'boolean';
    return this.#obstacle === undefined ? 'number' : 'text';
  }

  /** The cell for which the column stays text, if the user may have expected numbers. */
  get doubtfulCell(): string | undefined {
    return this.#hasNumeral ? this.#obstacle?.text : undefined;
  }

  #count(text: string, line: number): void {
    if (/^(?:true|false)$/i.test(text)) {
      this.#booleans += 1;
      return;
    }
    this.#firstNonBoolean ??= { text, line };
    if (/^[-+]?\d+$/.test(text)) {
      this.#numbers += 1;
      this.#hasCode ||= !/^-?[1-9]\d{0,14}$|^-?0$/.test(text) && !isPlainNumber(text, this.#style);
    } else if (numberLike.test(text)) {
      this.#numbers += 1;
      this.#isWhole = false;
    } else if (!this.#otherTexts.has(text)) {
      this.#others += 1;
      if (this.#otherTexts.size < maxSpellings && text.length <= maxSpellingLength) this.#otherTexts.add(text);
    }
  }

  #addFraction(text: string): void {
    const number = Number(text.replace(',', '.'));
    const first = this.#fractions.get(number);
    if (first !== undefined && first !== text) this.#twins ??= [first, text];
    else if (this.#fractions.size < maxSpellings) this.#fractions.set(number, text);
  }

  get #obstacle(): Sighting | undefined {
    return this.#firstNonNumber ?? (this.#hasFraction ? undefined : this.#firstGrouped);
  }
}
