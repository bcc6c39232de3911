import { utf8TextOf } from '@flotilla/runtime';
import type { StoredEntry } from '../stored-entry.ts';
import { bytesFromText, describeEncoding, type TextEncoding } from '../text-encoding.ts';
import { tooLarge } from '../too-large.ts';
import { unescapeTsvField } from '../tsv-field.ts';
import { keyNamesOf, keyOf, tupleKeyOf } from './document-key.ts';
import { documentExpiryField, expiryField, expiryOf } from './expiry-field.ts';
import { mongoKeyField, withoutExtendedJson } from './extended-json.ts';
import { type Members, membersOf, objectText } from './json-members.ts';

/** The formats that `load` reads line by line. */
export type LineFormat = 'ndjson' | 'tsv';

/** How the records of an input are written, beyond its format. */
export interface RecordShape {
  /** How keys and values are written. */
  readonly encoding: TextEncoding;
  /** Names of the fields that hold key and value. Other fields are passed over only if `value` is given. */
  readonly key?: string | undefined;
  readonly value?: string | undefined;
  /** Stores whole records as JSON, each under the fields that `key` names. Without `key`, their keys are left empty. */
  readonly documents?: boolean | undefined;
  /** Takes values of JSON that are no strings, as their text. */
  readonly jsonValues?: boolean | undefined;
  /** Whether quotes around a field of TSV belong to it; unless given, an ambiguous field is refused. */
  readonly quotes?: 'keep' | 'remove' | undefined;
  /** Whether a backslash in a line of TSV begins an escape; unless given, a line with one is refused. */
  readonly backslashes?: 'keep' | 'escapes' | undefined;
  /** Reads the objects that have tuples or documents, and gives `undefined` for others. */
  readonly typedRecord?: (fields: Readonly<Record<string, unknown>>, source: string) => RecordLine | undefined;
}

/** The largest key and value that a cluster takes, in bytes. */
export interface RecordLimits {
  readonly maxKeyBytes: number;
  readonly maxValueBytes: number;
  /** Collections have an empty key, and raw keys do not. */
  readonly allowsEmptyKey?: boolean;
  /** The most characters that a file spends on one byte of a record. Unless given six, as in JSON's `\u0000`. */
  readonly maxCharactersPerByte?: number;
}

/** A parsed line: a record, nothing (a blank line), or why it is no record. */
export type RecordLine =
  | (StoredEntry & {
      readonly type: 'record';
      /** Whether the record has a form that no command writes, so that its value may not be meant as the stored bytes. */
      readonly isForeign?: boolean;
      /** Whether the value is a document of MongoDB, whose marks the collection's kind of values has to replace. */
      readonly isExtendedJson?: boolean;
      /** The value is a document with so many digits in a row that it may hold an integer beyond 2^53. */
      readonly hasManyDigits?: boolean;
    })
  | { readonly type: 'blank' }
  | {
      readonly type: 'malformed';
      readonly reason: string;
      /** Whether the rest of the input cannot be read without this line, so that it cannot be skipped. */
      readonly isFatal?: boolean;
    };

/** Reads one line as a record of `format`; `limits` are checked here so that nothing is sent that would be refused. */
export function parseRecordLine(
  line: Uint8Array,
  format: LineFormat,
  shape: RecordShape,
  limits: RecordLimits,
): RecordLine {
  if (isBlankLine(line)) return { type: 'blank' };
  return withinLimits(format === 'ndjson' ? parseJsonRecord(line, shape) : parseTsv(line, shape), limits);
}

/** Returns the parsed line, or a refusal if its key or value exceeds the cluster's limits. */
export function withinLimits(parsed: RecordLine, limits: RecordLimits): RecordLine {
  const { allowsEmptyKey, maxKeyBytes, maxValueBytes } = limits;
  if (parsed.type !== 'record') return parsed;
  const { key, value } = parsed;
  if (key.length === 0 && allowsEmptyKey !== true) return malformed('key is empty');
  if (key.length > maxKeyBytes) return malformed(tooLarge('key', key.length, maxKeyBytes));
  return value.length > maxValueBytes ? malformed(tooLarge('value', value.length, maxValueBytes)) : parsed;
}

/** Whether a line holds nothing but spaces. */
export function isBlankLine(line: Uint8Array): boolean {
  return line.every((byte) => byte === 0x20);
}

/** A record that is none, and why. */
export function malformed(reason: string): RecordLine {
  return { type: 'malformed', reason };
}

/** A malformed line that `isFatal`. */
export function fatal(reason: string): RecordLine {
  return { type: 'malformed', reason, isFatal: true };
}

/** Marks a record as `isForeign`. */
export function foreign(line: RecordLine): RecordLine {
  return line.type === 'record' ? { ...line, isForeign: true } : line;
}

/** Gives a record the expiry that a field or a cell has, unless that is absent or empty. */
export function expiring(line: RecordLine, field: unknown, name = expiryField): RecordLine {
  if (line.type !== 'record' || (field ?? '') === '') return line;
  const expiresAt = expiryOf(field);
  if (expiresAt !== undefined) return { ...line, expiresAt };
  const got = JSON.stringify(field).slice(0, 40);
  return malformed(`"${name}" must be a time with its zone, such as "2027-01-05T14:03:00Z", got ${got}`);
}

/** How a file with more than keys and values can be loaded. */
export function furtherFieldsHint(valueName: string): string {
  return `--in COLLECTION --key NAME stores whole records, and --value ${valueName} leaves the rest out`;
}

const jsonFields = ['key', 'value', 'encoding', 'structured', expiryField];

/** Reads one object of JSON as a record. */
export function parseJsonRecord(json: Uint8Array, shape: RecordShape): RecordLine {
  const text = utf8TextOf(json);
  if (text === undefined) return malformed('not valid UTF-8');
  const members = shape.documents === true ? membersOf(text) : undefined;
  if (members !== undefined)
    return documentRecord(
      members,
      keyNamesOf(shape.key, (name) => members.has(name)),
    );
  let parsed: unknown;
  try {
    parsed = JSON.parse(text);
  } catch {
    return malformed('not valid JSON');
  }
  if (typeof parsed !== 'object' || parsed === null || Array.isArray(parsed)) {
    const fields = shape.documents === true ? '' : ' with "key" and "value"';
    return malformed(`expected an object${fields}, got ${shapeOf(parsed)}`);
  }
  return fromFields(parsed as Readonly<Record<string, unknown>>, shape, text);
}

/** For a file such as `{"items":[…]}`, as many web services answer. */
export const wrappedArrayHint = 'If the documents are in an array inside this object, load that array alone';

const isKeyMark =
  /^\{"\$(?:oid":"\w+"|number(?:Int|Long|Double|Decimal)":"-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?"|binary":\{[^{}]*\})\}$/;

/** A whole document under the key that some of its fields make. */
export function documentRecord(
  members: Members,
  keyNames: readonly string[],
  keyFields = keyNames.map((name) => members.get(name)),
): RecordLine {
  if (!keyFields.every((field) => field !== undefined)) {
    const name = JSON.stringify(keyNames[keyFields.indexOf(undefined)]);
    const fields = JSON.stringify([...members.keys()]).slice(0, 200);
    const hint = [...members.values()].some((value) => /^\[\s*\{/.test(value)) ? `. ${wrappedArrayHint}` : '';
    return malformed(`the key ${name} is missing; the record has ${fields}${hint}`);
  }
  const isExtendedJson = members.has(mongoKeyField);
  const parts = keyFields.map((field) =>
    isExtendedJson && isKeyMark.test(field) ? withoutExtendedJson(field, 'json') : field,
  );
  const key = parts.length > 1 ? tupleKeyOf(parts) : keyOf(parts[0] ?? '""');
  if (key === undefined) {
    const kinds = parts.length > 1 ? 'strings, numbers or booleans' : 'a string or a whole number';
    return malformed(
      `the key ${JSON.stringify(keyNames.join())} must be ${kinds}, got ${keyFields.join().slice(0, 40)}`,
    );
  }
  const expiry = members.get(documentExpiryField);
  const own = expiry === undefined ? members : new Map([...members].filter(([name]) => name !== documentExpiryField));
  const json = objectText(own);
  const pair = fromTexts(typeof key === 'string' ? key : '', json, 'utf8');
  const record = expiring(
    typeof key === 'string' || pair.type !== 'record' ? pair : { ...pair, key },
    JSON.parse(expiry ?? 'null'),
    documentExpiryField,
  );
  if (record.type !== 'record') return record;
  const hasManyDigits = /\d{16}/.test(json);
  return isExtendedJson || hasManyDigits ? { ...record, isExtendedJson, hasManyDigits } : record;
}

function fromFields(fields: Readonly<Record<string, unknown>>, shape: RecordShape, source: string): RecordLine {
  const { key: keyName = 'key', value: valueName = 'value' } = shape;
  const isChosen = shape.key !== undefined || shape.value !== undefined;
  const typed = isChosen ? undefined : shape.typedRecord?.(fields, source);
  if (typed !== undefined) return expiring(typed, fields[expiryField]);
  const known = isChosen ? [keyName, valueName] : jsonFields;
  const unknown = shape.value === undefined ? Object.keys(fields).find((name) => !known.includes(name)) : undefined;
  if (unknown !== undefined) {
    const isOther = !(keyName in fields && valueName in fields);
    const choose = isOther ? '--key and --value choose among the fields' : furtherFieldsHint(valueName);
    return malformed(`unknown field ${JSON.stringify(unknown.slice(0, 40))}; ${choose}`);
  }
  const own = isChosen ? shape.encoding : (fields['encoding'] ?? shape.encoding);
  if (own !== 'utf8' && own !== 'hex' && own !== 'base64') {
    return malformed('"encoding" must be "utf8", "hex" or "base64"');
  }
  const key = fields[keyName];
  if (typeof key !== 'string') return malformed(`${JSON.stringify(keyName)} must be a string, got ${shapeOf(key)}`);
  const value = jsonValueText(fields[valueName], valueName, shape, source);
  if (typeof value !== 'string') return value;
  const record = fromTexts(key, value, own);
  return isChosen ? foreign(record) : expiring(record, fields[expiryField]);
}

/** The text that a value of JSON is stored as; or why it is none. */
export function jsonValueText(value: unknown, name: string, shape: RecordShape, source: string): string | RecordLine {
  if (typeof value === 'string') return value;
  const what = `${JSON.stringify(name)} must be a string, got ${shapeOf(value)}`;
  if (shape.jsonValues !== true || value === undefined) return malformed(what);
  // JavaScript's numbers hold 53 bits: a longer one would be stored with other digits than it has.
  if (typeof value === 'number' && !source.includes(String(value))) {
    return malformed(`${JSON.stringify(name)} is a number that would lose digits; write it as a string`);
  }
  return JSON.stringify(value);
}

/** The record that key and value stand for in an encoding. */
export function fromTexts(keyText: string, valueText: string, encoding: TextEncoding): RecordLine {
  const key = bytesFromText(keyText, encoding);
  if (key === undefined) return malformed(`"key" is not ${describeEncoding(encoding)}`);
  const value = bytesFromText(valueText, encoding);
  if (value === undefined) return malformed(`"value" is not ${describeEncoding(encoding)}`);
  return { type: 'record', key, value };
}

const [tab, backslash] = [0x09, 0x5c];

function parseTsv(line: Uint8Array, { backslashes, encoding, quotes }: RecordShape): RecordLine {
  const separator = line.indexOf(tab);
  if (separator === -1) {
    const other = [',', ';'].find((sign) => line.includes(sign.charCodeAt(0)));
    const hint = other === undefined ? '' : ` (--separator '${other}' chooses another separator)`;
    return malformed(`expected two columns separated by a tab, got one${hint}`);
  }
  if (line.indexOf(tab, separator + 1) !== -1) {
    return malformed(
      'expected two columns separated by a tab, got more (--key and --value choose columns; write a tab inside a value as \\t)',
    );
  }
  const key = line.subarray(0, separator);
  const value = line.subarray(separator + 1);
  if (quotes === undefined && (isDoubtful(key) || isDoubtful(value))) return malformed(doubt);
  if (encoding !== 'utf8') {
    return fromTexts(Buffer.from(key).toString('latin1'), Buffer.from(value).toString('latin1'), encoding);
  }
  if (backslashes === 'keep' || !line.includes(backslash)) return { type: 'record', key, value };
  if (backslashes === undefined) return malformed(backslashDoubt);
  const keyBytes = unescapeTsvField(key);
  const valueBytes = unescapeTsvField(value);
  if (keyBytes === undefined || valueBytes === undefined) {
    return malformed(
      'a backslash must be followed by t, n, r or another backslash; --backslashes keep takes it as it is',
    );
  }
  return { type: 'record', key: keyBytes, value: valueBytes };
}

/** Why a backslash is refused where nothing tells what it means. */
export const backslashDoubt =
  'a backslash may be part of the text, as in a spreadsheet, or begin an escape such as \\t, as scan and psql write it; --backslashes keep or --backslashes escapes tells which';

const doubt =
  'a field stands in quotes, as a spreadsheet writes one with a comma, and as text that has quotes; --quotes remove or --quotes keep tells which';

/**
 * Whether the quotes around a field are ambiguous. Spreadsheets quote fields that contain commas or quotes, and double the inner
 * quotes. A JSON string owns its quotes and escapes inner ones with a backslash. A field of neither form keeps its quotes.
 */
function isDoubtful(field: Uint8Array): boolean {
  const quote = 0x22;
  if (field.length < 3 || field[0] !== quote || field.at(-1) !== quote) return false;
  const inner = Buffer.from(field.subarray(1, -1)).toString('latin1');
  return /,|""/.test(inner) && !inner.replaceAll('""', '').includes('"');
}

function shapeOf(value: unknown): string {
  if (value === undefined) return 'nothing';
  if (value === null) return 'null';
  if (Array.isArray(value)) return 'an array';
  return typeof value === 'object' ? 'an object' : `a ${typeof value}`;
}
