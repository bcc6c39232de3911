import { types } from 'node:util';
import { copyToOwnBuffer, utf8TextFrom } from '@flotilla/runtime';
import { TransactionError, toBytes } from '@flotilla/txn-client';
import { decodeStructured, isStructured } from '@flotilla/txn-format';
import { invalid, shown, shownKind } from '../call-options.ts';
import { exactJson } from './exact-json.ts';
import { encodeStructured } from './structured-value.ts';
import { isSchema, type ValueSchema } from './value-schema.ts';

/** Turns values into what is stored, and back. Both functions are synchronous. */
export interface ValueCodec<Value = unknown> {
  /** A text is stored as UTF-8. */
  encode(value: Value): string | Uint8Array;
  /** Gets the stored bytes, also where `encode` gave a text. */
  decode(content: Buffer): Value;
}

/** How a collection's values are given and returned. */
export type ValueKind = 'json' | 'structured' | 'text' | 'bytes' | ValueSchema | ValueCodec;

/** A codec whose `decode` gets the bytes that hold the content from a position on, and must not keep those bytes. */
export interface ContentCodec {
  encode(value: unknown): string | Uint8Array;
  decode(bytes: Uint8Array, from: number): unknown;
  /** Whether a value that `decode` gives is the one in which indexes find their fields. */
  readonly isAsIndexed?: true;
}

const json: ContentCodec = {
  isAsIndexed: true,
  encode: exactJson,
  decode(bytes, from) {
    if (isStructured(bytes, from))
      throw invalid("the stored value is no JSON; open the collection with values: 'structured'");
    const text = textOf(bytes, 'value', from);
    try {
      return JSON.parse(text);
    } catch {
      throw invalid("the stored value is no JSON; open the collection with values: 'text' or 'bytes'");
    }
  },
};

const codecs: Readonly<Record<string, ContentCodec>> = {
  json,
  // JSON is read too, so that a collection can change to structured values, and the tools can write to it.
  structured: {
    isAsIndexed: true,
    encode: encodeStructured,
    decode: (bytes, from) =>
      isStructured(bytes, from) ? decodeStructured(bytes.subarray(from)) : json.decode(bytes, from),
  },
  text: { encode: (value) => bytesOfText('value', value), decode: (bytes, from) => textOf(bytes, 'value', from) },
  bytes: { encode: (value) => checkedBytes('value', value), decode: copyFrom },
};

/** @throws {TransactionError} with code `invalidArgument` for an unknown kind. */
export function contentCodecOf(kind: ValueKind): ContentCodec {
  if (typeof kind === 'string' && Object.hasOwn(codecs, kind)) return codecs[kind] as ContentCodec;
  // First, because the schemas of zod have `encode` and `decode` too.
  if (isSchema(kind)) return json;
  const own = kind as ValueCodec | null;
  if (typeof own?.encode === 'function' && typeof own.decode === 'function') {
    return { encode: (value) => encodeBy(own, value), decode: (bytes, from) => own.decode(copyFrom(bytes, from)) };
  }
  const kinds = "'json', 'structured', 'text', 'bytes', { encode, decode } or a Standard Schema";
  throw invalid(`values: must be ${kinds}, got ${shown(kind)}`);
}

/** @throws {TransactionError} with code `invalidArgument` for what is no well-formed string. */
export function bytesOfText(field: string, text: unknown): Uint8Array {
  if (typeof text === 'string') return toBytes(field, text);
  throw invalid(
    `${field}: must be a string in this collection, got ${field === 'value' ? shownKind(text) : shown(text)}`,
  );
}

/** @throws {TransactionError} with code `invalidArgument` for what is no Uint8Array. */
export function checkedBytes(field: string, bytes: unknown): Uint8Array {
  if (types.isUint8Array(bytes)) return bytes;
  throw invalid(
    `${field}: must be bytes in this collection, got ${field === 'value' ? shownKind(bytes) : shown(bytes)}`,
  );
}

/** @throws {TransactionError} with code `invalidArgument` for bytes that are no UTF-8. */
export function textOf(bytes: Uint8Array, what: 'key' | 'value', from = 0): string {
  const text = utf8TextFrom(bytes, from);
  if (text !== undefined) return text;
  throw invalid(
    `the stored ${what} is no text; open the collection with ${what}s: 'bytes'${what === 'key' ? " or 'tuple'" : ''}`,
  );
}

/** A copy of the bytes from a position on. */
export function copyFrom(bytes: Uint8Array, from: number): Buffer {
  return copyToOwnBuffer(bytes.subarray(from));
}

function encodeBy(codec: ValueCodec, value: unknown): Uint8Array {
  let content: unknown;
  try {
    content = codec.encode(value);
  } catch (cause) {
    throw new TransactionError('invalidArgument', `value: encode failed: ${(cause as Error)?.message}`, { cause });
  }
  if (typeof content === 'string') return toBytes('value', content);
  if (types.isUint8Array(content)) return content;
  throw invalid(`values: encode must return a string or bytes, got ${shownKind(content)}`);
}
