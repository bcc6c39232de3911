import { types } from 'node:util';
import type { Codec, FieldDescription } from '@flotilla/protocol';

/** JSON that is not the message it should be. */
export class JsonMessageError extends Error {
  constructor(message: string) {
    super(message);
    this.name = 'JsonMessageError';
  }
}

// biome-ignore lint/suspicious/noExplicitAny: messages of every type pass here.
type AnyCodec = Codec<any>;
type AnyMessage = Readonly<Record<string, unknown>>;

/** The cached field descriptions of a message type. */
interface Shape {
  readonly fields: readonly FieldDescription[];
  /** By both names that JSON may use. */
  readonly byName: ReadonlyMap<string, FieldDescription>;
}

const shapes = new WeakMap<AnyCodec, Shape>();

function shapeOf(codec: AnyCodec): Shape {
  const known = shapes.get(codec);
  if (known !== undefined) return known;
  const fields = codec.fields();
  const byName = new Map(
    fields.flatMap(
      (field) =>
        [
          [field.name, field],
          [field.protoName, field],
        ] as const,
    ),
  );
  const shape = { fields, byName };
  shapes.set(codec, shape);
  return shape;
}

/**
 * The message as proto3's JSON, as etcd's gateway writes it: names as in the .proto file, 64-bit numbers as text, bytes in base64,
 * and whatever has its default left out.
 */
export function toJson<Message extends object>(codec: Codec<Message>, message: Message): Record<string, unknown> {
  const json: Record<string, unknown> = {};
  for (const field of shapeOf(codec).fields) {
    const value = (message as AnyMessage)[field.name];
    if (value === undefined || (field.isOptional !== true && isDefault(value))) continue;
    json[field.protoName] = Array.isArray(value)
      ? value.map((item) => valueToJson(field, item))
      : valueToJson(field, value);
  }
  return json;
}

function isDefault(value: unknown): boolean {
  if (types.isUint8Array(value) || Array.isArray(value)) return value.length === 0;
  return value === 0 || value === 0n || value === false || value === '';
}

function valueToJson(field: FieldDescription, value: unknown): unknown {
  if (field.message !== undefined) return toJson(field.message, value as object);
  if (field.enum !== undefined) {
    const name = Object.entries(field.enum).find(([, number]) => number === value)?.[0];
    return name ?? value;
  }
  if (types.isUint8Array(value))
    return Buffer.from(value.buffer, value.byteOffset, value.byteLength).toString('base64');
  return field.type === 'int64' || field.type === 'uint64' ? String(value) : value;
}

/** The message that JSON of either style stands for. Unknown fields are passed over. @throws {JsonMessageError} */
export function fromJson<Message>(codec: Codec<Message>, json: unknown): Message {
  if (typeof json !== 'object' || json === null || Array.isArray(json)) {
    throw new JsonMessageError(`json: cannot unmarshal ${nameOf(json)} into a message`);
  }
  const { byName } = shapeOf(codec);
  const fields: Record<string, unknown> = {};
  for (const [name, value] of Object.entries(json)) {
    const field = byName.get(name);
    if (field === undefined || value === null) continue;
    fields[field.name] = field.isRepeated === true ? listOf(field, value) : valueFromJson(field, value);
  }
  return codec.create(fields as Partial<Message>);
}

function listOf(field: FieldDescription, json: unknown): unknown[] {
  if (!Array.isArray(json)) throw wrong(field, json);
  return json.map((item) => valueFromJson(field, item));
}

function valueFromJson(field: FieldDescription, json: unknown): unknown {
  switch (field.type) {
    case 'message':
      return fromJson(field.message as AnyCodec, json);
    case 'enum':
      return enumFromJson(field, json);
    case 'bytes':
      return bytesFromJson(field, json);
    case 'bool':
      if (typeof json !== 'boolean') throw wrong(field, json);
      return json;
    case 'string':
      if (typeof json !== 'string') throw wrong(field, json);
      return json;
    default:
      return numberFromJson(field, json);
  }
}

function enumFromJson(field: FieldDescription, json: unknown): number {
  const number = typeof json === 'string' ? field.enum?.[json] : json;
  if (typeof number !== 'number' || !Number.isInteger(number)) throw wrong(field, json);
  return number;
}

/** Standard and URL-safe base64, with and without padding. */
function bytesFromJson(field: FieldDescription, json: unknown): Uint8Array {
  if (typeof json !== 'string') throw wrong(field, json);
  if (!/^[A-Za-z0-9+/_-]*={0,2}$/.test(json) || json.replace(/=+$/, '').length % 4 === 1) {
    throw new JsonMessageError(`illegal base64 data in ${field.protoName}`);
  }
  return Buffer.from(json, 'base64');
}

const limits = {
  int32: [-(2n ** 31n), 2n ** 31n],
  uint32: [0n, 2n ** 32n],
  int64: [-(2n ** 63n), 2n ** 63n],
  uint64: [0n, 2n ** 64n],
};

function numberFromJson(field: FieldDescription, json: unknown): number | bigint {
  const text = typeof json === 'string' || typeof json === 'number' ? String(json) : '';
  if (!/^-?\d{1,32}$/.test(text)) throw wrong(field, json);
  const number = BigInt(text);
  const [least, end] = limits[field.type as keyof typeof limits] ?? limits.int64;
  if (number < (least as bigint) || number >= (end as bigint)) throw wrong(field, json);
  return field.isBigint === true ? number : Number(number);
}

function wrong(field: FieldDescription, json: unknown): JsonMessageError {
  return new JsonMessageError(
    `json: cannot unmarshal ${nameOf(json)} into the field ${field.protoName} of type ${field.type}`,
  );
}

function nameOf(json: unknown): string {
  if (json === null) return 'null';
  return Array.isArray(json) ? 'array' : typeof json;
}
