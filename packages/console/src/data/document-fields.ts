// A document is a value that is an object, as JSON or structured. Its fields are shown and typed as a type and a text.
// Invariants: writing a field as its editor or its cell shows it gives the same field, and writing one field changes no other.

import { isUtf8 } from 'node:buffer';
import { types } from 'node:util';
import { isPlainObject } from '@flotilla/runtime';
import {
  contentOfText,
  dateOfIso,
  decodedContent,
  encodeStructured,
  isStructured,
  keptTemporalNameOf,
  needsQuotes,
  temporalOfOperand,
  temporalOperandOf,
  textOfValue,
  valueOfText,
} from '@flotilla/transaction';
import { type FieldText, type FieldType, type FieldView, structuredTypes } from '../api/data.ts';
import { visibleText } from '../visible-text.ts';
import { jsonOfMembers, membersOf } from './json-members.ts';

/** A field's text does not fit its type. */
class FieldTextError extends Error {
  override readonly name = 'FieldTextError';
  readonly code = 'invalidArgument';
}

const listedFields = 100;
const listedCharacters = 200;
/** What a browser's text field would change or hide. A string with any of it is shown in quotes, with escapes. */
const unprintable = /[^\P{Cc}\t\n]|\p{Cs}|\p{Bidi_Control}/u;
/** The values of Temporal that a condition and an index also take as their bare text. */
const bareTimes: readonly FieldType[] = ['Instant', 'PlainDate', 'ZonedDateTime'];

/** A field with its value. */
interface Field extends FieldView {
  readonly value: unknown;
}

/** The fields of a document in their order; `undefined` for any other content. */
export function fieldsOf(content: Uint8Array): FieldView[] | undefined {
  return readFields(content)?.map(({ name, type, text }) => ({ name, type, text }));
}

/** The first fields with the beginnings of their texts, which are written as a condition takes them. */
export function listedFieldsOf(content: Uint8Array): FieldView[] | undefined {
  return readFields(content)
    ?.slice(0, listedFields)
    .map((field) => {
      const { name, type, value } = field;
      const isUnordered = isPlainObject(value) || types.isMap(value) || types.isSet(value);
      return { name, type, text: cellTextOf(field), ...(isUnordered && { isUnordered }) };
    });
}

function readFields(content: Uint8Array): Field[] | undefined {
  const document = decodedContent(content);
  if (!isPlainObject(document)) return undefined;
  if (isStructured(content)) {
    return Object.entries(document).map(([name, value]) => ({ name, value, ...structuredTextOf(value) }));
  }
  if (!isUtf8(content)) return undefined;
  return [...membersOf(Buffer.from(content).toString())].map(([name, json]) => {
    const value = document[name];
    return { name, value, ...jsonTextOf(value, () => json) };
  });
}

function cellTextOf({ text, type, value }: Field): string {
  if (text.length > listedCharacters) return `${text.slice(0, listedCharacters).replace(/\p{Cs}$/u, '')}…`;
  if (type === 'string') return needsQuotes(value as string) ? JSON.stringify(value) : text;
  return keptTemporalNameOf(value) === undefined || bareTimes.includes(type) ? text : textOfValue(value);
}

/** A document with one field set, or removed for `null`. @throws {Error} with code `invalidArgument` for a text that does not fit its type. */
export function withField(content: Uint8Array, name: string, field: FieldText | null): Uint8Array {
  if (isStructured(content)) {
    const fields = new Map(Object.entries(decodedContent(content) as object));
    if (field === null) fields.delete(name);
    else fields.set(name, structuredFieldOf(field));
    return encodeStructured(Object.fromEntries(fields));
  }
  const members = membersOf(Buffer.from(content).toString());
  if (field === null) members.delete(name);
  else members.set(name, jsonFieldOf(field));
  return contentOfText(jsonOfMembers(members), 'json');
}

function structuredTextOf(value: unknown): FieldText {
  if (types.isDate(value) && !Number.isNaN(value.getTime())) return { type: 'date', text: value.toISOString() };
  if (typeof value === 'bigint') return { type: 'bigint', text: textOfValue(value) };
  const type = keptTemporalNameOf(value);
  if (type === undefined) return jsonTextOf(value, () => textOfValue(value));
  const operand = temporalOperandOf(value as object);
  return { type, text: typeof operand === 'string' ? operand : textOfValue(operand) };
}

function jsonTextOf(value: unknown, notation: () => string): FieldText {
  if (typeof value === 'string' && !unprintable.test(value)) {
    return { type: 'string', text: stringOf(value) === value ? value : JSON.stringify(value) };
  }
  if (typeof value === 'boolean') return { type: 'boolean', text: String(value) };
  if (value === null) return { type: 'null', text: 'null' };
  const isNumber = Number.isFinite(value) || typeof value === 'bigint';
  return { type: isNumber ? 'number' : 'other', text: visibleText(notation()) };
}

function structuredFieldOf({ text, type }: FieldText): unknown {
  switch (type) {
    case 'string':
    case 'boolean':
    case 'null':
      return JSON.parse(jsonFieldOf({ text, type }));
    case 'number':
      // Unlike JSON.parse, valueOfText refuses digits that a number cannot keep.
      return valueOfText(jsonFieldOf({ text, type }));
    case 'other':
      return valueOfText(text);
    case 'bigint':
      return bigintOf(text.trim());
    case 'date':
      return dateOf(text.trim());
    default: {
      const operand = new RegExp(`^Temporal\\.${type}\\.from\\((.*)\\)$`, 's').exec(text.trim())?.[1];
      const isNotation = operand !== undefined || text.trim().startsWith('{');
      return temporalOfOperand(type, isNotation ? valueOfText(operand ?? text) : text.trim());
    }
  }
}

function jsonFieldOf({ text, type }: FieldText): string {
  if (type === 'string') return JSON.stringify(stringOf(text));
  if (type === 'null') return 'null';
  if (structuredTypes.some((each) => each === type)) {
    throw new FieldTextError(`this value is JSON, which has no ${type}s; write a string or a number`);
  }
  let field: unknown;
  try {
    field = JSON.parse(text);
  } catch (error) {
    if (type === 'other') throw new FieldTextError(`the field is no JSON: ${(error as Error).message}`);
  }
  if (type === 'number' && !Number.isFinite(field)) throw new FieldTextError('expected a number such as 7 or -1.5');
  if (type === 'boolean' && typeof field !== 'boolean') throw new FieldTextError('expected true or false');
  return text.trim();
}

/** The string whose cell shows exactly this text in quotes, or else the text itself. */
function stringOf(text: string): string {
  if (!text.startsWith('"')) return text;
  try {
    const quoted: string = JSON.parse(text);
    return JSON.stringify(quoted) === text && needsQuotes(quoted) ? quoted : text;
  } catch {
    return text;
  }
}

function dateOf(text: string): Date {
  const date = dateOfIso(text);
  if (date !== undefined) return date;
  throw new FieldTextError('expected a day of the calendar, or a time with its zone such as 2024-05-01T12:00:00Z');
}

function bigintOf(text: string): bigint {
  if (!/^-?\d+n?$/.test(text)) throw new FieldTextError('expected a whole number such as 12 or 12n');
  return BigInt(text.replace('n', ''));
}
