import { isBuiltInError, utf8TextOf } from '@flotilla/runtime';
import { keyNamesOf } from './document-key.ts';
import { expiryField } from './expiry-field.ts';
import type { InputRecord } from './input-record.ts';
import {
  fatal,
  foreign,
  fromTexts,
  jsonValueText,
  malformed,
  parseJsonRecord,
  type RecordLine,
  type RecordShape,
  wrappedArrayHint,
} from './record-line.ts';

/**
 * Reads JSON piece by piece, so that memory holds one record and not the input: the elements of an array, each an object with key and value,
 * a sequence of such objects as jq prints them, or the members of one object, each a key and its value.
 */

const [quote, backslash, comma, colon, newline] = [0x22, 0x5c, 0x2c, 0x3a, 0x0a];
const [brace, space] = [0x7b, 0x20];
const openers = new Set([0x5b, brace]);
const closers = new Set([0x5d, 0x7d]);
const spaces = new Set([0x20, 0x09, 0x0a, 0x0d]);
/** The byte order mark, which stands before some documents. */
const markBytes = new Set([0xef, 0xbb, 0xbf]);

/** The fields that the records of `scan --json` and `--typed` have. */
const recordFields = new Set([
  'key',
  'value',
  'encoding',
  'structured',
  'tuple',
  'document',
  'spelling',
  'bytes',
  expiryField,
]);
/** How much of an object with other fields is read to see whether a second object follows. */
const lookAheadBytes = 1024 * 1024;

/** Where a document stands. */
class JsonCutter {
  line = 1;
  offset = 0;
  /** The lines of the first and the last byte of the piece that are no white space. */
  firstLine: number | undefined;
  lastLine: number | undefined;
  /** Open brackets and braces; 1 between the records. */
  #depth = 0;
  #isString = false;
  #isEscaped = false;
  /** Whether the document is an object. */
  isObject = false;
  isOver = false;
  /** Whether an object begins after the end of the document. */
  isFollowed = false;
  readonly #piece: Buffer[] = [];
  #pieceBytes = 0;
  /** Position in the piece of the colon between a member's name and its value. */
  colonAt: number | undefined;
  readonly #maxBytes: number;
  /** Whether the input is a sequence of documents, each of which is one record. */
  readonly #isSequence: boolean;

  constructor(maxBytes: number, isSequence: boolean) {
    this.#maxBytes = maxBytes;
    this.#isSequence = isSequence;
  }

  /** Takes a chunk and yields the text of each record that ends in it, and `undefined` for one that is too long. */
  *take(chunk: Uint8Array): Generator<Buffer | undefined> {
    let begin = 0;
    for (let position = 0; position < chunk.length; position += 1) {
      const byte = chunk[position]!;
      const depth = this.#depth;
      const isBetween = depth === 1 && !this.#isString && !this.#isSequence;
      this.offset += 1;
      if (byte === newline) this.line += 1;
      if (depth === 0) {
        if (!this.#begins(byte)) continue;
        begin = this.#isSequence ? position : position + 1;
      }
      this.#follow(byte);
      const isOutside = !this.#isSequence && (depth === 0 || (isBetween && (byte === comma || this.isOver)));
      if (!isOutside && byte > space) {
        this.firstLine ??= this.line;
        this.lastLine = this.line;
      }
      if (this.#isSequence && this.isOver) {
        yield this.#cut(chunk.subarray(begin, position + 1));
      } else if (isBetween && (byte === comma || this.isOver)) {
        yield this.#cut(chunk.subarray(begin, position));
        begin = position + 1;
      } else if (isBetween && byte === colon && this.isObject) {
        this.colonAt ??= this.#pieceBytes + position - begin;
      }
    }
    if (this.#depth > 0) this.#keep(chunk.subarray(begin));
  }

  /** Whether a byte outside of any document begins one. @throws {SyntaxError} unless it does, or is white space. */
  #begins(byte: number): boolean {
    const mayBegin = this.#isSequence || !this.isOver;
    if (spaces.has(byte) || (mayBegin && markBytes.has(byte))) return false;
    if (mayBegin && openers.has(byte)) {
      this.isOver = false;
      return true;
    }
    this.isFollowed = this.isOver && (byte === brace || markBytes.has(byte));
    throw new SyntaxError(this.isOver ? 'something follows the end of the document' : 'no document begins here');
  }

  #follow(byte: number): void {
    if (this.#isString) {
      if (this.#isEscaped) this.#isEscaped = false;
      else if (byte === backslash) this.#isEscaped = true;
      else if (byte === quote) this.#isString = false;
      return;
    }
    if (byte === quote) this.#isString = true;
    else if (openers.has(byte)) {
      if (this.#depth === 0) this.isObject = byte === brace;
      this.#depth += 1;
    } else if (closers.has(byte)) {
      this.#depth -= 1;
      this.isOver = this.#depth === 0;
    }
  }

  #keep(rest: Uint8Array): void {
    this.#pieceBytes += rest.length;
    if (this.#pieceBytes > this.#maxBytes) this.#piece.length = 0;
    else this.#piece.push(Buffer.from(rest));
  }

  #cut(rest: Uint8Array): Buffer | undefined {
    this.#keep(rest);
    const text = this.#pieceBytes > this.#maxBytes ? undefined : Buffer.concat(this.#piece);
    this.#piece.length = 0;
    this.#pieceBytes = 0;
    return text;
  }
}

/** Reads the records of an input from its start. An error outside of a record is fatal, since nothing tells where the next one begins. */
export async function* readJsonDocument(
  chunks: AsyncIterable<Uint8Array>,
  shape: RecordShape,
  maxRecordBytes: number,
): AsyncGenerator<InputRecord> {
  const rest = chunks[Symbol.asyncIterator]();
  const seen: Uint8Array[] = [];
  const isSequence = await beginsWithRecord(keeping(rest, seen), shape, maxRecordBytes);
  const cutter = new JsonCutter(maxRecordBytes, isSequence);
  const record = (content: RecordLine): InputRecord => {
    const { line, firstLine = line, lastLine = line, offset } = cutter;
    cutter.firstLine = undefined;
    cutter.lastLine = undefined;
    return { number: lastLine, firstLine, endOffset: offset, content };
  };
  try {
    for await (const chunk of replaying(seen, rest)) {
      for (const piece of cutter.take(chunk)) {
        const { colonAt } = cutter;
        cutter.colonAt = undefined;
        if (piece === undefined) yield record(malformed(`the record is longer than ${maxRecordBytes} bytes`));
        else if (piece.toString().trim() !== '') {
          const isMember = cutter.isObject && !isSequence;
          yield record(isMember ? memberContent(piece, colonAt, shape) : parseJsonRecord(piece, shape));
        } else if (!cutter.isOver) yield record(malformed('a comma stands where a record is expected'));
      }
    }
  } catch (error) {
    if (!isBuiltInError(error, 'SyntaxError')) throw error;
    yield record(fatal(`not valid JSON: ${error.message}`));
    return;
  }
  if (!cutter.isOver) yield record(fatal('not valid JSON: the document ends too early'));
}

/** The chunks of `source`, which stays open. Each is added to `seen`. */
async function* keeping(source: AsyncIterator<Uint8Array>, seen: Uint8Array[]): AsyncGenerator<Uint8Array> {
  for (let next = await source.next(); next.done !== true; next = await source.next()) {
    seen.push(next.value);
    yield next.value;
  }
}

async function* replaying(seen: Uint8Array[], rest: AsyncIterator<Uint8Array>): AsyncGenerator<Uint8Array> {
  yield* seen.splice(0);
  yield* { [Symbol.asyncIterator]: () => rest };
}

/** Whether the input begins with an object that is one record: an object that has the fields of a record, or that another follows. */
async function beginsWithRecord(
  chunks: AsyncIterable<Uint8Array>,
  shape: RecordShape,
  maxRecordBytes: number,
): Promise<boolean> {
  const cutter = new JsonCutter(maxRecordBytes, false);
  const first = new FirstObject(shape);
  try {
    for await (const chunk of chunks) {
      for (const piece of cutter.take(chunk)) {
        if (!cutter.isObject) return false;
        if (piece !== undefined) first.add(piece);
        if (cutter.isOver && first.isRecord) return true;
      }
      if (cutter.offset > (first.mayBeRecord ? maxRecordBytes : lookAheadBytes)) {
        return cutter.isObject && first.hasOnlyRecordFields;
      }
    }
  } catch (error) {
    if (!isBuiltInError(error, 'SyntaxError')) throw error;
    return cutter.isObject && cutter.isFollowed;
  }
  // A record that is cut off must not be stored as far as it goes.
  return first.isRecord;
}

/** What the members of an object say about whether the object is a record, or has a record in each member. */
class FirstObject {
  hasOnlyRecordFields = true;
  #hasKey = false;
  #hasValue = false;
  /** Whether `key` or `document` is something other than a string, which a member cannot be stored as. */
  #isTyped = false;
  readonly #shape: RecordShape;

  constructor(shape: RecordShape) {
    this.#shape = shape;
  }

  get mayBeRecord(): boolean {
    return this.hasOnlyRecordFields || this.#areFieldsChosen;
  }

  get isRecord(): boolean {
    if (!this.#hasKey) return false;
    return this.#areFieldsChosen || this.#isTyped || (this.#hasValue && this.hasOnlyRecordFields);
  }

  get #areFieldsChosen(): boolean {
    return (this.#shape.key ?? this.#shape.value) !== undefined;
  }

  /** @throws {SyntaxError} if the member's name is no JSON. */
  add(member: Buffer): void {
    const [, quoted = '""', beginning] =
      /^\s*("(?:[^"\\]|\\.)*")\s*:\s*(.)/.exec(member.toString('utf8', 0, 1_024)) ?? [];
    const name = JSON.parse(quoted) as string;
    this.hasOnlyRecordFields &&= recordFields.has(name);
    this.#hasKey ||= keyNamesOf(this.#shape.key ?? 'key', (whole) => whole === name).includes(name);
    this.#hasValue ||= name === 'value' || name === 'document' || name === 'bytes';
    this.#isTyped ||= (name === 'key' || name === 'document') && beginning !== '"' && this.#shape.jsonValues !== true;
  }
}

/** A member of an object: its name is the key. */
function memberContent(piece: Buffer, colonAt: number | undefined, shape: RecordShape): RecordLine {
  if (shape.documents === true)
    return malformed(`documents must stand in an array, or one on each line. ${wrappedArrayHint}`);
  let name: unknown;
  let value: unknown;
  const [quoted, source] = [piece.subarray(0, colonAt), piece.subarray((colonAt ?? 0) + 1)].map(utf8TextOf);
  if (quoted === undefined || source === undefined) return malformed('not valid UTF-8');
  try {
    name = JSON.parse(quoted);
    value = JSON.parse(source);
  } catch {
    return malformed('not valid JSON');
  }
  if (typeof name !== 'string' || colonAt === undefined) return malformed('not valid JSON');
  const text = jsonValueText(value, name.slice(0, 40), shape, source);
  return typeof text === 'string' ? foreign(fromTexts(name, text, shape.encoding)) : text;
}
