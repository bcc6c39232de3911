import { copyToBuffer, utf8TextOf } from '@flotilla/runtime';
import { toBytes } from '../client/data-codec.ts';
import { invalid, shown } from './call-options.ts';
import { exactJson, pathOf } from './exact-json.ts';

/** A schema of zod, valibot, ArkType or another library that follows https://standardschema.dev, as far as collections use it. */
export interface ValueSchema<Output = unknown> {
  readonly '~standard': {
    readonly validate: (value: unknown) => SchemaResult<Output> | Promise<SchemaResult<Output>>;
    readonly types?: { readonly output: Output } | undefined;
  };
}

type SchemaResult<Output> =
  | { readonly value: Output; readonly issues?: undefined }
  | {
      readonly issues: readonly {
        readonly message: string;
        readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
      }[];
    };

/** How a collection's values are given and returned. */
export type ValueKind = 'json' | 'text' | 'bytes' | ValueSchema;

/** Turns values into their content and back. Only an asynchronous schema returns a promise. */
export interface ValueCodec {
  encode(value: unknown): string | Uint8Array | Promise<string>;
  decode(content: Uint8Array): unknown;
}

const json: ValueCodec = {
  encode: exactJson,
  decode(content) {
    const text = textOf(content, 'value');
    try {
      return JSON.parse(text);
    } catch {
      throw invalid("the stored value is no JSON; open the collection with values: 'text' or 'bytes'");
    }
  },
};

const codecs: Readonly<Record<string, ValueCodec>> = {
  json,
  text: { encode: (value) => bytesOfText('value', value), decode: (content) => textOf(content, 'value') },
  bytes: { encode: (value) => checkedBytes('value', value), decode: copyToBuffer },
};

/** @throws {TransactionError} with code `invalidArgument` for an unknown kind. */
export function valueCodecOf(kind: ValueKind): ValueCodec {
  if (typeof kind === 'string' && Object.hasOwn(codecs, kind)) return codecs[kind] as ValueCodec;
  const standard = (kind as Partial<ValueSchema> | null)?.['~standard'];
  if (typeof standard?.validate !== 'function') {
    throw invalid(`values: must be 'json', 'text', 'bytes' or a Standard Schema, got ${shown(kind)}`);
  }
  return {
    encode(value) {
      const result = standard.validate(value);
      return result instanceof Promise ? result.then(checkedJson) : checkedJson(result);
    },
    decode: json.decode,
  };
}

/** @throws {TransactionError} with code `invalidArgument` for what is no well-formed string. */
export function bytesOfText(field: string, text: unknown): Uint8Array {
  if (typeof text === 'string') return toBytes(field, text);
  throw invalid(`${field}: must be a string in this collection, got ${shown(text)}`);
}

/** @throws {TransactionError} with code `invalidArgument` for what is no Uint8Array. */
export function checkedBytes(field: string, bytes: unknown): Uint8Array {
  if (bytes instanceof Uint8Array) return bytes;
  throw invalid(`${field}: must be bytes in this collection, got ${shown(bytes)}`);
}

/** @throws {TransactionError} with code `invalidArgument` for bytes that are no UTF-8. */
export function textOf(bytes: Uint8Array, what: 'key' | 'value'): string {
  const text = utf8TextOf(bytes);
  if (text !== undefined) return text;
  throw invalid(
    `the stored ${what} is no text; open the collection with ${what}s: 'bytes'${what === 'key' ? " or 'tuple'" : ''}`,
  );
}

function checkedJson(result: SchemaResult<unknown>): string {
  if (result.issues === undefined) return exactJson(result.value);
  const lines = result.issues.slice(0, 5).map(({ message, path = [] }) => {
    return `value${pathOf(path.map((step) => (typeof step === 'object' ? step.key : step)))}: ${message}`;
  });
  throw invalid(lines.join('; '));
}
