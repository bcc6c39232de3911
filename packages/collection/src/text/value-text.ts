// Reads values as tools show them: JSON, and the notation in which Node prints a structured value. Nothing is evaluated.

import { type KeptTemporalName, keptTemporalNames } from '@flotilla/txn-format';
import { invalid, shown } from '../call-options.ts';
import { fieldOfText } from '../indexes/field-text.ts';
import { temporalOfOperand } from '../values/temporal-operand.ts';
import { encodeTuple, type TupleKey } from '../values/tuple-key.ts';
import { dateOfText } from './time-text.ts';

/** The functions that a text may call, by their names. */
export type TextCalls = ReadonlyMap<string, (...operands: never[]) => unknown>;

type NumberReader = (text: string) => number | bigint;

/** The typed arrays of structured values, by their names. */
export const typedArrays: ReadonlyMap<string, { from(elements: never): ArrayLike<number | bigint> }> = new Map(
  [
    ...[Int8Array, Uint8Array, Uint8ClampedArray, Int16Array, Uint16Array, Int32Array, Uint32Array],
    ...[Float32Array, Float64Array, BigInt64Array, BigUint64Array],
  ].map((type) => [type.name, type]),
);

const words = new Map<string, unknown>([
  ['true', true],
  ['false', false],
  ['null', null],
  ['undefined', undefined],
  ['NaN', Number.NaN],
]);
const escapes = new Map(Object.entries({ b: '\b', f: '\f', n: '\n', r: '\r', t: '\t', v: '\v' }));
/** As deep as a structured value may be. */
const maxDepth = 1_000;

const tokens = {
  space: /\s*/y,
  name: /[\p{ID_Start}_$][\p{ID_Continue}$]*/uy,
  digits: /\d+/y,
  time: /(?:\d{4}|[+-]\d{6})-\d\d-\d\dT\d\d:\d\d(?::\d\d(?:\.\d+)?)?(?:Z|[+-]\d\d:\d\d)/y,
  temporal: new RegExp(`Temporal\\.(?:${keptTemporalNames.join('|')})\\.from\\(`, 'y'),
  invalidDate: /Invalid Date/y,
  field: /Date\([^()]*\)|0x(?:[0-9a-fA-F]{2})*\b|-?\d+n/y,
  number: /-?(?:Infinity|(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?)/y,
  buffer: /<Buffer[0-9a-f\s]*>/y,
  regExp: /\/(?:[^\\/[\n]|\\.|\[(?:[^\\\]\n]|\\.)*\])+\/[a-z]*/y,
  size: /\(\d+\)/y,
  escape: /x[0-9a-fA-F]{2}|u[0-9a-fA-F]{4}|[bfnrtv'"`\\/]/y,
} as const;

/**
 * The value of a text such as `{ at: 2024-05-01T12:00:00.000Z, tags: Set(1) { 'a' } }`. It is the inverse of `textOfValue`, and reads JSON,
 * `Date(2024-05-01)` and `0x00ff` too.
 *
 * @throws {TransactionError} with code `invalidArgument` that says what was expected where.
 */
export function valueOfText(text: string, calls: TextCalls = new Map(), readNumber: NumberReader = numberOf): unknown {
  return new ValueReader(text, calls, readNumber).whole();
}

/** A tuple as `tupleTextOf` shows it: `["user", 7, 12n, true, 0x00ff]`. @throws {TransactionError} with code `invalidArgument`. */
export function tupleOfText(text: string): TupleKey {
  const tuple = valueOfText(text);
  encodeTuple('key', tuple);
  return tuple as TupleKey;
}

class ValueReader {
  readonly #text: string;
  readonly #calls: TextCalls;
  readonly #readNumber: NumberReader;
  #at = 0;

  constructor(text: string, calls: TextCalls, readNumber: NumberReader) {
    this.#readNumber = readNumber;
    this.#text = text;
    this.#calls = calls;
  }

  whole(): unknown {
    const value = this.#value(0);
    if (this.#next() !== '') throw this.#expected('the end');
    return value;
  }

  #value(depth: number): unknown {
    if (depth > maxDepth) throw invalid(`the value has more than ${maxDepth} levels`);
    const inner = () => this.#value(depth + 1);
    if (this.#takes('[')) return this.#list(']', inner);
    if (this.#takes('{')) return Object.fromEntries(this.#list('}', () => [this.#propertyName(), inner()]));
    if (this.#isAtString()) return this.#joinedString();
    const time = this.#token(tokens.time);
    if (time !== undefined) return dateOfText(time);
    if (this.#token(tokens.invalidDate) !== undefined) return new Date(Number.NaN);
    const temporal = this.#token(tokens.temporal)?.split('.')[1] as KeptTemporalName | undefined;
    if (temporal !== undefined) return temporalOfOperand(temporal, this.#before(')', inner()));
    const field = this.#token(tokens.field);
    if (field !== undefined) return field.startsWith('Date') ? dateOfText(field.slice(5, -1)) : fieldOfText(field);
    const number = this.#token(tokens.number);
    if (number !== undefined) return this.#readNumber(number);
    const buffer = this.#token(tokens.buffer);
    if (buffer !== undefined) return fieldOfBuffer(buffer);
    const regExp = this.#token(tokens.regExp);
    return regExp === undefined ? this.#named(inner) : regExpOf(regExp);
  }

  /** A word, a call, or a Set, Map or typed array, whose size is passed over so that elements can be added. */
  #named(inner: () => unknown): unknown {
    const start = this.#at;
    const name = this.#token(tokens.name) ?? '';
    if (words.has(name)) return words.get(name);
    const call = this.#calls.get(name);
    if (call !== undefined && this.#takes('(')) return call(...(this.#list(')', inner) as never[]));
    this.#token(tokens.size);
    if (name === 'Set' && this.#takes('{')) return new Set(this.#list('}', inner));
    if (name === 'Map' && this.#takes('{')) {
      return new Map(this.#list('}', () => [this.#before('=>', inner()), inner()]));
    }
    if (typedArrays.has(name) && this.#takes('[')) return typedArrayOf(name, this.#list(']', inner));
    this.#at = start;
    throw this.#expected(name === '' ? 'a value' : 'a value (a string has quotes)');
  }

  #list<Item>(end: string, item: () => Item): Item[] {
    const items: Item[] = [];
    while (!this.#takes(end)) {
      items.push(item());
      if (!this.#takes(',') && this.#next() !== end) throw this.#expected(`a comma or ${end}`);
    }
    return items;
  }

  #propertyName(): string {
    // Node prints `__proto__` in brackets.
    const isComputed = this.#takes('[');
    const name = this.#isAtString() ? this.#string() : (this.#token(tokens.name) ?? this.#token(tokens.digits));
    if (name === undefined) throw this.#expected('the name of a field');
    return this.#before(':', isComputed ? this.#before(']', name) : name);
  }

  /** Node prints a long string line by line, with `+` between the lines. */
  #joinedString(): string {
    let text = this.#string();
    while (this.#takes('+')) {
      if (!this.#isAtString()) throw this.#expected('a string');
      text += this.#string();
    }
    return text;
  }

  #string(): string {
    const quote = this.#text.charAt(this.#at++);
    let text = '';
    for (let from = this.#at; ;) {
      const sign = this.#text[this.#at];
      if (sign === undefined) throw this.#expected(`the closing ${quote}`);
      this.#at += 1;
      if (sign !== quote && sign !== '\\') continue;
      text += this.#text.slice(from, this.#at - 1);
      if (sign === quote) return text;
      const code = this.#token(tokens.escape);
      if (code === undefined) throw this.#expected('an escape such as \\n or \\\\');
      text += code.length > 1 ? String.fromCharCode(Number.parseInt(code.slice(1), 16)) : (escapes.get(code) ?? code);
      from = this.#at;
    }
  }

  #isAtString(): boolean {
    return /['"`]/.test(this.#next());
  }

  /** Takes the sign that has to follow an item. */
  #before<Item>(sign: string, item: Item): Item {
    if (!this.#takes(sign)) throw this.#expected(sign);
    return item;
  }

  #takes(sign: string): boolean {
    this.#next();
    const isThere = this.#text.startsWith(sign, this.#at);
    if (isThere) this.#at += sign.length;
    return isThere;
  }

  /** Passes over white space, and gives the character behind it. */
  #next(): string {
    this.#token(tokens.space);
    return this.#text.charAt(this.#at);
  }

  #token(pattern: RegExp): string | undefined {
    pattern.lastIndex = this.#at;
    const token = pattern.exec(this.#text)?.[0];
    this.#at += token?.length ?? 0;
    return token;
  }

  #expected(what: string): Error {
    const rest = this.#text.slice(this.#at, this.#at + 20);
    return invalid(`expected ${what} ${rest === '' ? 'at the end' : `at character ${this.#at + 1}, ${shown(rest)}`}`);
  }
}

/** A large number is printed with zeros in the place of its last digits, and that text is taken back. */
function numberOf(text: string): number {
  const number = Number(text);
  const [, digits] = /^(-?\d+)(?:\.0+)?$/.exec(text) ?? [];
  if (digits === undefined || String(number) === digits) return number;
  if (Number.isFinite(number) && BigInt(number) === BigInt(digits)) return number;
  throw invalid(`a number would round ${digits} to ${number}; a bigint or a string keeps all digits`);
}

function fieldOfBuffer(text: string): Buffer {
  const digits = text.slice('<Buffer'.length, -1).replace(/\s/g, '');
  if (digits.length % 2 !== 0) throw invalid(`${shown(text)} has half a byte`);
  return Buffer.from(digits, 'hex');
}

function regExpOf(text: string): RegExp {
  const end = text.lastIndexOf('/');
  try {
    return new RegExp(text.slice(1, end), text.slice(end + 1));
  } catch {
    throw invalid(`${shown(text)} is no regular expression`);
  }
}

/** A typed array of `typedArrays`. @throws {TransactionError} with code `invalidArgument` for an element that it cannot hold. */
export function typedArrayOf(name: string, elements: readonly unknown[]): unknown {
  const type = name.startsWith('Big') ? 'bigint' : 'number';
  const isOfType = elements.every((element) => typeof element === type);
  const array = isOfType ? typedArrays.get(name)?.from(elements as never) : undefined;
  if (array !== undefined && (name.startsWith('Float') || elements.every((one, at) => one === array[at]))) return array;
  throw invalid(`a ${name} cannot hold ${shown(elements)}`);
}
