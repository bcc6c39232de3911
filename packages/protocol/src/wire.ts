import protobuf from 'protobufjs/minimal.js';

/** Reads protobuf primitives from bytes. */
export type Reader = protobuf.Reader;
export const Reader = protobuf.Reader;
/** Writes protobuf primitives into bytes. */
export type Writer = protobuf.Writer;
export const Writer = protobuf.Writer;

/** Bytes that are not the message they should be, or a number that JavaScript cannot hold exactly. */
export class WireError extends Error {
  readonly code = 'malformedMessage';

  constructor(message: string, options?: ErrorOptions) {
    super(message, options);
    this.name = 'WireError';
  }
}

/** One field of a message type, for forms of messages other than the wire's. */
export interface FieldDescription {
  /** The field's name as a property. */
  readonly name: string;
  /** The field's name in its .proto file. */
  readonly protoName: string;
  readonly type:
    | 'bool'
    | 'bytes'
    | 'double'
    | 'float'
    | 'int32'
    | 'uint32'
    | 'int64'
    | 'uint64'
    | 'string'
    | 'enum'
    | 'message';
  /** Of type `message`. */
  // biome-ignore lint/suspicious/noExplicitAny: a list holds the codecs of many types.
  readonly message?: Codec<any>;
  /** Of type `enum`: its numbers by name. */
  readonly enum?: Readonly<Record<string, number>>;
  /** A 64-bit number that is held as a bigint. */
  readonly isBigint?: boolean;
  readonly isRepeated?: boolean;
  /** `undefined` stands for a field that is not set, which is something else than one at its default. */
  readonly isOptional?: boolean;
}

/** Reads and writes one message type. Messages are plain objects that have every field. */
export interface Codec<T> {
  /** The message's fields, in the order of their numbers; made anew by each call. */
  fields(): readonly FieldDescription[];
  /** A message with proto3's defaults for every field that is not given. */
  create(fields?: Partial<T>): T;
  /** The message's bytes, owned by the caller. */
  encode(message: T): Uint8Array;
  /** Appends the message's bytes to `writer`. */
  encodeTo(message: T, writer: Writer): Writer;
  /**
   * Reads a message that takes up all of `bytes`. Its `bytes` fields are views into the source, not copies. Unknown fields
   * are skipped; of a single field that comes twice the last one counts.
   *
   * @throws {WireError} when the bytes are malformed or cut short, or a 64-bit number is not a safe integer.
   */
  decode(bytes: Uint8Array): T;
  /** Reads a message that ends at the position `end` of the reader. Throws whatever the reader throws too. */
  decodeFrom(reader: Reader, end: number, earlier?: T): T;
}

/** A gRPC method in the shape that grpc-js takes for servers and clients. */
export interface MethodDefinition<Request, Response> {
  readonly path: string;
  readonly requestStream: boolean;
  readonly responseStream: boolean;
  readonly requestSerialize: (message: Request) => Buffer;
  readonly requestDeserialize: (bytes: Buffer) => Request;
  readonly responseSerialize: (message: Response) => Buffer;
  readonly responseDeserialize: (bytes: Buffer) => Response;
}

/** A gRPC method with the codecs of its messages, for servers that do not leave those to grpc-js. */
export interface CodedMethod<Request, Response> extends MethodDefinition<Request, Response> {
  readonly request: Codec<Request>;
  readonly response: Codec<Response>;
}

/** Builds the definition of one gRPC method from the codecs of its request and response. */
export function method<Request, Response>(
  path: string,
  request: Codec<Request>,
  response: Codec<Response>,
  requestStream: boolean,
  responseStream: boolean,
): CodedMethod<Request, Response> {
  return {
    path,
    requestStream,
    responseStream,
    requestSerialize: (message) => asBuffer(request.encode(message)),
    requestDeserialize: (bytes) => request.decode(bytes),
    responseSerialize: (message) => asBuffer(response.encode(message)),
    responseDeserialize: (bytes) => response.decode(bytes),
    request,
    response,
  };
}

/** The same memory as a Buffer. */
export function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

/** The value of a bytes field that is not set; one for all, as an array without elements cannot change. */
export const emptyBytes: Uint8Array = new Uint8Array(0);

/** Buffers that a large message has grown beyond this many bytes are not kept for the next one. A full batch has a little over 1 MiB. */
const keptBufferBytes = 4 * 1024 * 1024;
let scratch = Writer.create();

/** Encodes through one writer that all messages share: its buffer has grown to their size already. */
export function encodeWhole<T>(codec: Codec<T>, message: T): Uint8Array {
  return codec.encodeTo(message, emptyScratch()).finish();
}

/** Encodes without a copy. The bytes are valid until this thread encodes its next message. */
export function encodeBorrowed<T>(codec: Codec<T>, message: T): Uint8Array {
  return codec.encodeTo(message, emptyScratch()).finish(true);
}

/** Encodes a message behind its length (four bytes, big-endian), as one piece of memory that a socket takes in one write. */
export function encodeFrame<T>(codec: Codec<T>, message: T): Buffer {
  const frame = asBuffer(codec.encodeTo(message, emptyScratch().fixed32(0)).finish());
  frame.writeUInt32BE(frame.length - 4);
  return frame;
}

function emptyScratch(): Writer {
  // Forked positions of an encoding that threw must not stay.
  if ((scratch.states?.length ?? 0) > 0 || scratch.buf.length > keptBufferBytes) scratch = Writer.create();
  else scratch.pos = 0;
  return scratch;
}

/** Decodes all of `bytes`; every failure becomes a `WireError` that names the message. */
export function decodeWhole<T>(codec: Codec<T>, name: string, bytes: Uint8Array): T {
  // `create` refuses a Uint8Array of another realm.
  const reader = Buffer.isBuffer(bytes) ? Reader.create(bytes) : new Reader(bytes);
  try {
    return codec.decodeFrom(reader, reader.len);
  } catch (cause) {
    throw new WireError(`${name}: ${Error.isError(cause) ? cause.message : String(cause)}`, { cause });
  }
}

/** Elements that the lists of one request may have together: some 40 MiB when they are decoded. */
const mostParts = 262_144;

/** How many elements of lists the message that is being decoded may still have. */
let partsLeft = Number.POSITIVE_INFINITY;

/**
 * Calls `decode` for a message from somebody who is not trusted. A list costs its sender two bytes for each element and its reader a
 * hundred times as many, so that reading stops at the first element above `maxParts`, counted over all lists of the message.
 *
 * @throws {WireError} for a message with more; whatever `decode` throws.
 */
export function decodeLimited<T>(decode: (bytes: Buffer) => T, bytes: Buffer, maxParts: number = mostParts): T {
  partsLeft = maxParts;
  try {
    return decode(bytes);
  } catch (cause) {
    if (partsLeft >= 0) throw cause;
    throw new WireError(`more than ${maxParts} elements in ${bytes.length} bytes`, { cause });
  } finally {
    partsLeft = Number.POSITIVE_INFINITY;
  }
}

/** Counts an element of a list before it is read. */
export function countPart(): void {
  partsLeft -= 1;
  if (partsLeft < 0) throw new WireError('too many elements');
}

/** Reads a length, and says where what follows ends. */
export function readEnd(reader: Reader): number {
  const size = reader.size();
  return reader.pos + size;
}

/** The last short text that was read, for each length. */
const recentTexts = new Array<string>(9).fill('');

/** Reads a string. Short ones mostly repeat, as the column family of each put does, and comparing is cheaper than decoding. */
export function readString(reader: Reader): string {
  const { buf, len, pos } = reader;
  const length = buf[pos] ?? 0;
  const end = pos + 1 + length;
  if (length >= recentTexts.length || end > len) return reader.string();
  const recent = recentTexts[length] as string;
  let same = 0;
  while (same < recent.length && recent.charCodeAt(same) === buf[pos + 1 + same]) same += 1;
  if (same === length) {
    reader.pos = end;
    return recent;
  }
  const text = reader.string();
  // A text with one character for each byte is ASCII, apart from replacement characters, which equal no byte.
  if (text.length === length) recentTexts[length] = text;
  return text;
}

/**
 * Reads an unsigned 64-bit varint as a number.
 *
 * @throws {WireError} above 2^53 − 1.
 */
export function readUint64(reader: Reader): number {
  const { buf, len } = reader;
  let value = 0;
  let scale = 1;
  for (let count = 0; count < 10; count += 1) {
    if (reader.pos >= len) throw new WireError('a varint is cut short');
    const byte = buf[reader.pos++] as number;
    value += (byte & 0x7f) * scale;
    if (byte < 0x80) {
      if (!Number.isSafeInteger(value)) throw new WireError('a 64-bit number is larger than 2^53 - 1');
      return value;
    }
    scale *= 128;
  }
  throw new WireError('a varint is longer than ten bytes');
}

/**
 * Reads a signed 64-bit varint as a number.
 *
 * @throws {WireError} outside ±(2^53 − 1).
 */
export function readInt64(reader: Reader): number {
  const number = Number(readInt64Big(reader));
  if (!Number.isSafeInteger(number)) throw new WireError('a 64-bit number is not a safe integer');
  return number;
}

/** Reads an unsigned 64-bit varint as a bigint. */
export function readUint64Big(reader: Reader): bigint {
  const { buf, len } = reader;
  // Nearly all numbers end within seven bytes, which a number holds exactly; arithmetic with bigints costs many times as much.
  let low = 0;
  for (let count = 0, scale = 1; count < 7; count += 1, scale *= 128) {
    if (reader.pos >= len) throw new WireError('a varint is cut short');
    const byte = buf[reader.pos++] as number;
    low += (byte & 0x7f) * scale;
    if (byte < 0x80) return BigInt(low);
  }
  let high = Math.floor(low / 2 ** 32);
  for (let shift = 17; shift < 38; shift += 7) {
    if (reader.pos >= len) throw new WireError('a varint is cut short');
    const byte = buf[reader.pos++] as number;
    high |= (byte & 0x7f) << shift;
    if (byte >= 0x80) continue;
    halves.setUint32(0, high);
    halves.setUint32(4, low);
    return halves.getBigUint64(0);
  }
  throw new WireError('a varint is longer than ten bytes');
}

/** Reads a signed 64-bit varint as a bigint. */
export function readInt64Big(reader: Reader): bigint {
  return BigInt.asIntN(64, readUint64Big(reader));
}

/** @throws {WireError} unless the fields of the message `name` have ended exactly at `end`. */
export function checkEnd(reader: Reader, end: number, name: string): void {
  if (reader.pos !== end) throw new WireError(`a field runs past the end of ${name}`);
}

/** Writes a field's tag. Most take one byte, for which the writer would make three calls. */
export function writeTag(writer: Writer, tag: number): Writer {
  if (tag < 0x80 && writer.pos < writer.buf.length) writer.buf[writer.pos++] = tag;
  else writer.uint32(tag);
  return writer;
}

/** Writes an unsigned 32-bit varint. @throws {WireError} for any other number, which would be cut to fit. */
export function writeUint32(writer: Writer, value: number): Writer {
  if (value >>> 0 !== value) throw new WireError(`${value} is not an unsigned 32-bit number`);
  return writer.uint32(value);
}

/** Writes a signed 32-bit varint. @throws {WireError} for any other number, which would be cut to fit. */
export function writeInt32(writer: Writer, value: number): Writer {
  if ((value | 0) !== value) throw new WireError(`${value} is not a signed 32-bit number`);
  return writer.int32(value);
}

/** Writes an unsigned 64-bit varint. @throws {WireError} when `value` is not a safe integer from 0. */
export function writeUint64(writer: Writer, value: number): Writer {
  if ((value & 0x7f) === value && writer.pos < writer.buf.length) {
    writer.buf[writer.pos++] = value;
    return writer;
  }
  if (value >>> 0 === value) return writer.uint32(value);
  if (!Number.isSafeInteger(value) || value < 0) throw new WireError(`${value} is not an unsigned safe integer`);
  return writer.uint64(value);
}

/** Writes a signed 64-bit varint; negative numbers take ten bytes. @throws {WireError} when it is not a safe integer. */
export function writeInt64(writer: Writer, value: number): Writer {
  if (!Number.isSafeInteger(value)) throw new WireError(`${value} is not a safe integer`);
  return writer.int64(value);
}

const maxUint32 = 0xffff_ffffn;
/** Turns a bigint into its two halves, and back, without arithmetic on bigints. */
const halves = new DataView(new ArrayBuffer(8));

/** Writes an unsigned 64-bit varint. @throws {WireError} outside 0 … 2^64 − 1. */
export function writeUint64Big(writer: Writer, value: bigint): Writer {
  if (value >= 0n && value <= maxUint32) return writer.uint32(Number(value));
  if (BigInt.asUintN(64, value) !== value) throw new WireError(`${value} is not an unsigned 64-bit number`);
  return writer.uint64(halvesOf(value, true));
}

/** Writes a signed 64-bit varint; negative numbers take ten bytes. @throws {WireError} outside ±2^63. */
export function writeInt64Big(writer: Writer, value: bigint): Writer {
  if (value >= 0n && value <= maxUint32) return writer.uint32(Number(value));
  if (BigInt.asIntN(64, value) !== value) throw new WireError(`${value} is not a signed 64-bit number`);
  return writer.int64(halvesOf(BigInt.asUintN(64, value), false));
}

/** The form in which protobufjs takes numbers above 2^53: two halves of 32 bits. Its types ask for a whole `Long`. */
function halvesOf(bits: bigint, unsigned: boolean): never {
  halves.setBigUint64(0, bits);
  return { low: halves.getInt32(4), high: halves.getInt32(0), unsigned } as never;
}
