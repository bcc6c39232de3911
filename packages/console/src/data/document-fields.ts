// A document is a value that is an object, as JSON or structured. Its fields are shown and typed as a type and a text.
// Invariants: writing a field as it was shown gives the same field, and writing one field changes no other.

import { isUtf8 } from 'node:buffer';
import { types } from 'node:util';
import { isPlainObject } from '@flotilla/runtime';
import {
  contentOfText,
  dateOfIso,
  decodedContent,
  encodeStructured,
  isStructured,
  needsQuotes,
  textOfValue,
  valueOfText,
} from '@flotilla/transaction';
import type { FieldText, FieldView } from '../api/data.ts';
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
const temporalTime = /^Temporal\.(?:Instant|PlainDate|ZonedDateTime)\.from\('([^']+)'\)$/;

/** The fields of a document in their order; `undefined` for any other content. */
export function fieldsOf(content: Uint8Array): FieldView[] | undefined {
  const document = decodedContent(content);
  if (!isPlainObject(document)) return undefined;
  if (isStructured(content)) {
    return Object.entries(document).map(([name, field]) => viewOf(name, field, () => textOfValue(field)));
  }
  if (!isUtf8(content)) return undefined;
  return [...membersOf(Buffer.from(content).toString())].map(([name, json]) =>
    viewOf(name, document[name], () => json),
  );
}

/** The first fields with the beginnings of their texts. A string has quotes where a condition needs them, and a time has no class. */
export function listedFieldsOf(content: Uint8Array): FieldView[] | undefined {
  return fieldsOf(content)
    ?.slice(0, listedFields)
    .map(({ name, text, type }) => {
      if (text.length > listedCharacters) {
        return { name, type, text: `${text.slice(0, listedCharacters).replace(/\p{Cs}$/u, '')}…` };
      }
      if (type === 'other') return { name, type, text: text.replace(temporalTime, '$1') };
      return { name, type, text: type === 'string' && needsQuotes(text) ? JSON.stringify(text) : text };
    });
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

function viewOf(name: string, field: unknown, notation: () => string): FieldView {
  if (typeof field === 'string' && !unprintable.test(field)) return { name, type: 'string', text: field };
  if (types.isDate(field) && !Number.isNaN(field.getTime())) return { name, type: 'date', text: field.toISOString() };
  if (typeof field === 'boolean') return { name, type: 'boolean', text: String(field) };
  if (typeof field === 'bigint') return { name, type: 'bigint', text: notation() };
  if (field === null) return { name, type: 'null', text: 'null' };
  return { name, type: Number.isFinite(field) ? 'number' : 'other', text: visibleText(notation()) };
}

function structuredFieldOf({ text, type }: FieldText): unknown {
  if (type === 'date') return dateOf(text.trim());
  if (type === 'bigint') return bigintOf(text.trim());
  if (type === 'other') return valueOfText(text);
  const json = jsonFieldOf({ text, type });
  // Unlike JSON.parse, valueOfText refuses digits that a number cannot keep.
  return type === 'number' ? valueOfText(json) : JSON.parse(json);
}

function jsonFieldOf({ text, type }: FieldText): string {
  if (type === 'string') return JSON.stringify(text);
  if (type === 'null') return 'null';
  if (type === 'date' || type === 'bigint') {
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

function dateOf(text: string): Date {
  const date = dateOfIso(text);
  if (date !== undefined) return date;
  throw new FieldTextError('expected a day of the calendar, or a time with its zone such as 2024-05-01T12:00:00Z');
}

function bigintOf(text: string): bigint {
  if (!/^-?\d+n?$/.test(text)) throw new FieldTextError('expected a whole number such as 12 or 12n');
  return BigInt(text.replace('n', ''));
}
