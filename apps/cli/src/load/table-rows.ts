// Cuts a table into rows, so that every line belongs to exactly one. After a broken quote, csv-parse takes all that follows for the inside of
// that cell, also with `skip_records_with_error`. So a parser ends at its first error, and a new one begins behind that row's first line.
import { CsvError, type Options, parse } from 'csv-parse';
import { type InputPosition, lineEndsIn } from './line-reader.ts';

/** A row, or a line whose quotes are broken. */
export interface TableRow {
  readonly firstLine: number;
  readonly lastLine: number;
  /** Offset in bytes of the first byte after it. */
  readonly endOffset: number;
  /** As the input has it, with its line end. Empty for a broken line. */
  readonly bytes: Buffer;
  readonly cells: readonly string[] | CsvError;
}

const [newline, carriageReturn] = [0x0a, 0x0d];

/** The rows in chunks, of which the first begins with a row and at `start`. An empty line is a row with one empty cell. */
export async function* readRows(
  chunks: AsyncIterable<Uint8Array>,
  start: InputPosition,
  layout: Options,
): AsyncGenerator<TableRow> {
  const rest = new RemainingInput(chunks, start.offset);
  let { line } = start;
  for (;;) {
    const from = rest.offset;
    const parsed: { readonly cells: readonly string[]; readonly endOffset: number }[] = [];
    const parser = parse({
      ...layout,
      bom: from === 0,
      on_record: (cells, { bytes }) => void parsed.push({ cells, endOffset: from + bytes }),
    });
    // The callbacks of `write` and `end` get the same error.
    parser.on('error', () => {});
    let error: unknown;
    for (let fed = from, isOver = false; !isOver && !error;) {
      const chunk = await rest.chunkAt(fed);
      isOver = chunk === undefined;
      fed += chunk?.length ?? 0;
      error = await new Promise((done) => (chunk === undefined ? parser.end(done) : parser.write(chunk, done)));
      for (const { cells, endOffset } of parsed.splice(0)) {
        const bytes = rest.take(endOffset - rest.offset);
        const firstLine = line + 1;
        line += lineEndsIn(bytes) + (bytes.at(-1) === newline || bytes.at(-1) === carriageReturn ? 0 : 1);
        yield { firstLine, lastLine: line, endOffset, bytes, cells };
      }
    }
    if (!error) return;
    if (!(error instanceof CsvError)) throw error;
    await rest.dropLine();
    line += 1;
    yield { firstLine: line, lastLine: line, endOffset: rest.offset, bytes: Buffer.alloc(0), cells: error };
  }
}

/** The input from the first byte that belongs to no row yet. It keeps what a parser has read beyond that byte. */
class RemainingInput {
  readonly #source: AsyncIterator<Uint8Array>;
  /** None is empty. */
  readonly #kept: Buffer[] = [];
  #offset: number;

  constructor(chunks: AsyncIterable<Uint8Array>, offset: number) {
    this.#source = chunks[Symbol.asyncIterator]();
    this.#offset = offset;
  }

  get offset(): number {
    return this.#offset;
  }

  /** The chunk that begins at an offset, which is `offset` or the end of another chunk; `undefined` at the end of the input. */
  async chunkAt(offset: number): Promise<Buffer | undefined> {
    let at = this.#offset;
    for (const chunk of this.#kept) {
      if (at === offset) return chunk;
      at += chunk.length;
    }
    for (let next = await this.#source.next(); next.done !== true; next = await this.#source.next()) {
      if (next.value.length === 0) continue;
      this.#kept.push(Buffer.from(next.value.buffer, next.value.byteOffset, next.value.length));
      return this.#kept.at(-1);
    }
    return undefined;
  }

  /** Removes bytes that `chunkAt` has returned. */
  take(count: number): Buffer {
    const pieces: Buffer[] = [];
    for (let left = count; left > 0; left -= pieces.at(-1)!.length) {
      const chunk = this.#kept[0]!;
      pieces.push(chunk.subarray(0, left));
      if (left < chunk.length) this.#kept[0] = chunk.subarray(left);
      else this.#kept.shift();
    }
    this.#offset += count;
    return pieces.length === 1 ? pieces[0]! : Buffer.concat(pieces);
  }

  async dropLine(): Promise<void> {
    for (let chunk = await this.chunkAt(this.#offset); chunk !== undefined; chunk = await this.chunkAt(this.#offset)) {
      const end = chunk.findIndex((byte) => byte === newline || byte === carriageReturn);
      this.take(end === -1 ? chunk.length : end + 1);
      if (end === -1) continue;
      if (chunk[end] === carriageReturn && (await this.chunkAt(this.#offset))?.[0] === newline) this.take(1);
      return;
    }
  }
}
