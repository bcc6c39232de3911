// Entries of collections as JSON that jq can use, and that `load` reads back. With `--typed` a line has
//
//   key          a string, an array for a tuple, or {"$bytes": …}
//   document     the value, if it is JSON or structured; else `value` has its text, or `bytes` its base64
//   spelling     the text of a JSON document that has white space; it is stored as long as `document` is unchanged
//   structured   whether marks such as {"$date": …} count, so that a JSON document needs no escaping
//
// Without `--typed`, a line whose `key` and `value` are base64 has `tuple` and `document` beside them, for reading only.
import { isDeepStrictEqual, types } from 'node:util';
import { utf8BytesOf, utf8TextOf } from '@flotilla/runtime';
import {
  decodedContent,
  decodeTuple,
  encodeStructured,
  encodeTuple,
  isStructured,
  structuredText,
  tupleTextOf,
  typedJsonOf,
  valueOfTypedJson,
} from '@flotilla/transaction';
import { jsonPair } from '../command/json-pair.ts';
import { expiryField } from '../load/expiry-field.ts';
import { compactJson, membersOf } from '../load/json-members.ts';
import { fromTexts, malformed, type RecordLine } from '../load/record-line.ts';
import { bytesFromText, type TextEncoding, textFromBytes } from '../text-encoding.ts';

type Fields = Readonly<Record<string, unknown>>;

const mayHaveMark = /\{\s*"\$/;
const typedFields = ['key', 'document', 'structured', 'spelling', 'value', 'bytes', expiryField];
const pairFields = ['key', 'value', 'encoding', 'structured', 'tuple', 'document', expiryField];

/** The line of `--typed`. Without a value, only the key is written. */
export function typedLine(key: Uint8Array, value: Uint8Array | undefined): string {
  const keyJson = JSON.stringify(tupleJsonOf(key) ?? utf8TextOf(key) ?? typedJsonOf(Buffer.from(key)));
  if (value === undefined) return `{"key":${keyJson}}`;
  const document = documentOf(value);
  if (document !== undefined) {
    const isSaid = isStructured(value) || mayHaveMark.test(document);
    const text = isStructured(value) ? document : utf8TextOf(value);
    const spelling = text === document ? '' : `,"spelling":${JSON.stringify(text)}`;
    return `{"key":${keyJson},"document":${document}${spelling}${isSaid ? `,"structured":${isStructured(value)}` : ''}}`;
  }
  const text = utf8TextOf(value);
  const rest = text === undefined ? `"bytes":"${textFromBytes(value, 'base64')}"` : `"value":${JSON.stringify(text)}`;
  return `{"key":${keyJson},${rest}}`;
}

/** The line of `jsonPair`, with what its encoding hides. */
export function pairLine(key: Uint8Array, value: Uint8Array | undefined, encoding: TextEncoding): string {
  const line = jsonPair(key, value, encoding);
  const tuple = encoding === 'utf8' ? tupleJsonOf(key) : undefined;
  if (encoding !== 'utf8' || (tuple === undefined && (value === undefined || !isStructured(value)))) return line;
  const document = value && documentOf(value);
  const more = [tuple && `,"tuple":${JSON.stringify(tuple)}`, document && `,"document":${document}`];
  return `${line.slice(0, -1)}${more.join('')}}`;
}

/** The record of a line that has what only `typedLine` or `pairLine` writes; `undefined` for any other line. */
export function recordOfLine(fields: Fields, source: string): RecordLine | undefined {
  const hasPair = typeof fields['key'] === 'string' && typeof fields['value'] === 'string';
  const hasTypedKey = typeof fields['key'] === 'object' && fields['key'] !== null;
  if (!hasTypedKey && !['document', 'tuple', 'bytes'].some((name) => name in fields)) return undefined;
  const unknown = Object.keys(fields).find((name) => !(hasPair ? pairFields : typedFields).includes(name));
  if (unknown !== undefined) return malformed(`unknown field ${JSON.stringify(unknown.slice(0, 40))}`);
  try {
    return hasPair
      ? checkedPair(fields)
      : { type: 'record', key: keyOf(fields['key']), value: contentOf(fields, source) };
  } catch (error) {
    return malformed((error as Error).message);
  }
}

/** An edit of `tuple` or `document` would be lost without a word. */
function checkedPair(fields: Fields): RecordLine {
  const { encoding = 'utf8', key, value } = fields;
  if (encoding !== 'utf8' && encoding !== 'hex' && encoding !== 'base64') {
    return malformed('"encoding" must be "utf8", "hex" or "base64"');
  }
  const record = fromTexts(key as string, value as string, encoding);
  if (record.type !== 'record') return record;
  const differs = (name: string, other: string) =>
    malformed(`"${name}" differs from "${other}"; to change entries with jq, export them with --typed`);
  if ('tuple' in fields && !isDeepStrictEqual(fields['tuple'], tupleJsonOf(record.key))) return differs('tuple', 'key');
  if (!('document' in fields)) return record;
  const document = documentOf(record.value);
  const isSame = document !== undefined && isDeepStrictEqual(fields['document'], JSON.parse(document));
  return isSame ? record : differs('document', 'value');
}

function keyOf(json: unknown): Uint8Array {
  const key = valueOfTypedJson(json);
  if (Array.isArray(key)) return encodeTuple('key', key);
  const bytes = typeof key === 'string' ? utf8BytesOf(key) : key;
  if (types.isUint8Array(bytes)) return bytes;
  throw new Error('"key" must be a well-formed string, an array for a tuple, or {"$bytes": …}');
}

function contentOf(fields: Fields, source: string): Uint8Array {
  const { bytes, document, spelling, structured, value } = fields;
  if ([bytes, document, value].filter((one) => one !== undefined).length !== 1) {
    throw new Error('expected one of "document", "value" and "bytes"');
  }
  if (document === undefined) {
    const text = bytes ?? value;
    const content = typeof text === 'string' ? bytesFromText(text, bytes === undefined ? 'utf8' : 'base64') : undefined;
    if (content !== undefined) return content;
    throw new Error(
      bytes === undefined ? '"value" must be a string; JSON goes into "document"' : '"bytes" must be base64',
    );
  }
  if (structured !== undefined && typeof structured !== 'boolean')
    throw new Error('"structured" must be true or false');
  if (structured === true) return encodeStructured(valueOfTypedJson(document));
  // The text keeps the digits of long numbers.
  const text = membersOf(source)?.get('document') as string;
  if (structured === undefined && mayHaveMark.test(text) && !isDeepStrictEqual(valueOfTypedJson(document), document)) {
    throw new Error('the document has a mark such as "$date"; "structured": true or false says whether that counts');
  }
  return Buffer.from(typeof spelling === 'string' && compactJson(spelling) === text ? spelling : text);
}

function tupleJsonOf(key: Uint8Array): unknown {
  return tupleTextOf(key) === undefined ? undefined : typedJsonOf(decodeTuple(key));
}

/** The JSON text of a value that is JSON or structured. */
function documentOf(content: Uint8Array): string | undefined {
  if (!isStructured(content)) return compactJson(utf8TextOf(content) ?? '');
  const value = decodedContent(content);
  const isDamaged = value === undefined && structuredText(content) === undefined;
  return isDamaged ? undefined : JSON.stringify(typedJsonOf(value));
}
