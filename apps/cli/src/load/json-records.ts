import type { InputRecord } from './input-record.ts';
import {
  fromTexts,
  jsonValueText,
  malformed,
  parseJsonRecord,
  type RecordLine,
  type RecordShape,
  wrappedArrayHint,
} from './record-line.ts';

/**
 * Reads a document of JSON piece by piece, so that memory holds one record and not the document: the elements of an array, each an object
 * with key and value, or the members of an object, each a key and its value.
 */

const [quote, backslash, comma, colon, newline] = [0x22, 0x5c, 0x2c, 0x3a, 0x0a];
const openers = new Set([0x5b, 0x7b]);
const closers = new Set([0x5d, 0x7d]);
const spaces = new Set([0x20, 0x09, 0x0a, 0x0d]);
/** The byte order mark, which stands before some documents. */
const markBytes = new Set([0xef, 0xbb, 0xbf]);

/** Where a document stands. */
class JsonCutter {
  line = 1;
  offset = 0;
  /** Open brackets and braces; 1 between the records. */
  #depth = 0;
  #isString = false;
  #isEscaped = false;
  /** Whether the document is an object. */
  isObject = false;
  isOver = false;
  readonly #piece: Buffer[] = [];
  #pieceBytes = 0;
  /** Position in the piece of the colon between a member's name and its value. */
  colonAt: number | undefined;
  readonly #maxBytes: number;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  /** Takes a chunk and yields the text of each record that ends in it, and `undefined` for one that is too long. */
  *take(chunk: Uint8Array): Generator<Buffer | undefined> {
    let begin = 0;
    for (let position = 0; position < chunk.length; position += 1) {
      const byte = chunk[position]!;
      const depth = this.#depth;
      const isBetween = depth === 1 && !this.#isString;
      this.offset += 1;
      if (byte === newline) this.line += 1;
      if (depth === 0) {
        if (this.isOver || !openers.has(byte)) {
          if (spaces.has(byte) || (!this.isOver && markBytes.has(byte))) continue;
          throw new SyntaxError(this.isOver ? 'something follows the end of the document' : 'no document begins here');
        }
        begin = position + 1;
      }
      this.#follow(byte);
      if (isBetween && (byte === comma || this.isOver)) {
        yield this.#cut(chunk.subarray(begin, position));
        begin = position + 1;
      } else if (isBetween && byte === colon && this.isObject) {
        this.colonAt ??= this.#pieceBytes + position - begin;
      }
    }
    if (this.#depth > 0) this.#keep(chunk.subarray(begin));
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
      if (this.#depth === 0) this.isObject = byte === 0x7b;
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

/** Reads the records of one document from its start. A JSON syntax error ends the reading as a malformed record. */
export async function* readJsonDocument(
  chunks: AsyncIterable<Uint8Array>,
  shape: RecordShape,
  maxRecordBytes: number,
): AsyncGenerator<InputRecord> {
  const cutter = new JsonCutter(maxRecordBytes);
  const record = (content: RecordLine): InputRecord => ({ number: cutter.line, endOffset: cutter.offset, content });
  try {
    for await (const chunk of chunks) {
      for (const piece of cutter.take(chunk)) {
        const { colonAt } = cutter;
        cutter.colonAt = undefined;
        if (piece === undefined) yield record(malformed(`the record is longer than ${maxRecordBytes} bytes`));
        else if (piece.toString().trim() !== '') {
          yield record(cutter.isObject ? memberContent(piece, colonAt, shape) : parseJsonRecord(piece, shape));
        } else if (!cutter.isOver) yield record(malformed('a comma stands where a record is expected'));
      }
    }
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    yield record(malformed(`not valid JSON: ${error.message}`));
    return;
  }
  if (!cutter.isOver) yield record(malformed('not valid JSON: the document ends too early'));
}

/** A member of an object: its name is the key. */
function memberContent(piece: Buffer, colonAt: number | undefined, shape: RecordShape): RecordLine {
  if (shape.documents === true)
    return malformed(`documents must stand in an array, or one on each line. ${wrappedArrayHint}`);
  let name: unknown;
  let value: unknown;
  const source = piece.subarray((colonAt ?? 0) + 1).toString();
  try {
    name = JSON.parse(piece.subarray(0, colonAt).toString());
    value = JSON.parse(source);
  } catch {
    return malformed('not valid JSON');
  }
  if (typeof name !== 'string' || colonAt === undefined) return malformed('not valid JSON');
  const text = jsonValueText(value, name.slice(0, 40), shape, source);
  return typeof text === 'string' ? fromTexts(name, text, shape.encoding) : text;
}
