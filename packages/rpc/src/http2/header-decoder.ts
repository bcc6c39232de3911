import { decodeHuffman } from './hpack-text.ts';

/** A request's headers by their names; of a name that comes twice, the last value. */
export type RequestHeaders = ReadonlyMap<string, string>;

/** Headers that cannot be read; those after them on the connection cannot either. */
export class HeaderError extends Error {
  constructor(message: string) {
    super(message);
    this.name = 'HeaderError';
  }
}

/** Names and values that both sides know: RFC 7541, appendix A. */
const staticNames =
  ':authority :method :method :path :path :scheme :scheme :status :status :status :status :status :status :status ' +
  'accept-charset accept-encoding accept-language accept-ranges accept access-control-allow-origin age allow authorization ' +
  'cache-control content-disposition content-encoding content-language content-length content-location content-range content-type ' +
  'cookie date etag expect expires from host if-match if-modified-since if-none-match if-range if-unmodified-since last-modified ' +
  'link location max-forwards proxy-authenticate proxy-authorization range referer refresh retry-after server set-cookie ' +
  'strict-transport-security transfer-encoding user-agent vary via www-authenticate';
const staticValues: Readonly<Record<number, string>> = {
  ...{ 2: 'GET', 3: 'POST', 4: '/', 5: '/index.html', 6: 'http', 7: 'https', 8: '200', 9: '204', 10: '206', 11: '304' },
  ...{ 12: '400', 13: '404', 14: '500', 16: 'gzip, deflate' },
};

type Field = readonly [name: string, value: string];

const staticTable: readonly Field[] = staticNames.split(' ').map((name, at) => [name, staticValues[at + 1] ?? '']);

/** The size limits of HPACK's dynamic table, and of one request's headers. A field counts 32 bytes besides its text. */
const tableBytes = 4_096;
const maxHeaderBytes = 256 * 1024;
const fieldBytes = 32;
/** Requests whose headers are remembered, and the most bytes of one that are. */
const mostRemembered = 64;
const mostRememberedBytes = 4_096;

/**
 * Reads the headers of a connection's requests (HPACK, RFC 7541). A client sends the same bytes for most of its requests; as long as
 * the table does not change, these mean the same, and are looked up.
 */
export class HeaderDecoder {
  /** HPACK's dynamic table, the oldest field first. */
  #table: Field[] = [];
  #tableBytes = 0;
  #mostTableBytes = tableBytes;
  readonly #remembered = new Map<string, RequestHeaders>();

  /** @throws {HeaderError} */
  decode(block: Buffer): RequestHeaders {
    const text = block.toString('latin1');
    const known = this.#remembered.get(text);
    if (known !== undefined) return known;
    const reader = new BlockReader(block);
    const headers = new Map<string, string>();
    let bytes = 0;
    let hasChangedTable = false;
    while (!reader.isAtEnd) {
      const first = reader.peek();
      if (first >= 0x20 && first < 0x40) {
        this.#resize(reader.integer(5));
        hasChangedTable = true;
        continue;
      }
      const isRemembered = first >= 0x40 && first < 0x80;
      const field = first >= 0x80 ? this.#field(reader.integer(7)) : this.#literal(reader, isRemembered ? 6 : 4);
      if (isRemembered) {
        this.#remember(field);
        hasChangedTable = true;
      }
      bytes += sizeOf(field);
      if (bytes > maxHeaderBytes) throw new HeaderError('a request has too many headers');
      headers.set(...field);
    }
    if (hasChangedTable || this.#remembered.size >= mostRemembered) this.#remembered.clear();
    if (!hasChangedTable && block.length <= mostRememberedBytes) this.#remembered.set(text, headers);
    return headers;
  }

  #literal(reader: BlockReader, prefix: number): Field {
    const index = reader.integer(prefix);
    const name = index === 0 ? reader.text() : this.#field(index)[0];
    return [name, reader.text()];
  }

  #field(index: number): Field {
    const field =
      index <= staticTable.length
        ? staticTable[index - 1]
        : this.#table[this.#table.length + staticTable.length - index];
    if (field === undefined) throw new HeaderError(`a request names a header by number ${index}, which there is not`);
    return field;
  }

  #remember(field: Field): void {
    this.#table.push(field);
    this.#tableBytes += sizeOf(field);
    this.#evict();
  }

  #resize(bytes: number): void {
    if (bytes > tableBytes) throw new HeaderError(`a table of ${bytes} bytes was not offered`);
    this.#mostTableBytes = bytes;
    this.#evict();
  }

  #evict(): void {
    let gone = 0;
    while (this.#tableBytes > this.#mostTableBytes) {
      this.#tableBytes -= sizeOf(this.#table[gone] as Field);
      gone += 1;
    }
    if (gone > 0) this.#table = this.#table.slice(gone);
  }
}

function sizeOf([name, value]: Field): number {
  return name.length + value.length + fieldBytes;
}

/** Reads numbers and texts as RFC 7541, 5 writes them. */
class BlockReader {
  readonly #block: Buffer;
  #position = 0;

  constructor(block: Buffer) {
    this.#block = block;
  }

  get isAtEnd(): boolean {
    return this.#position >= this.#block.length;
  }

  peek(): number {
    return this.#block[this.#position] as number;
  }

  /** A number that begins in the last `prefix` bits of the next byte. */
  integer(prefix: number): number {
    const most = 2 ** prefix - 1;
    let value = this.#next() & most;
    if (value < most) return value;
    for (let scale = 1; scale <= 2 ** 21; scale *= 128) {
      const byte = this.#next();
      value += (byte & 0x7f) * scale;
      if (byte < 0x80) return value;
    }
    throw new HeaderError('a number in the headers is too large');
  }

  text(): string {
    const isCompressed = !this.isAtEnd && this.peek() >= 0x80;
    const length = this.integer(7);
    const start = this.#position;
    this.#position += length;
    if (this.#position > this.#block.length) throw new HeaderError('the headers end within a text');
    if (!isCompressed) return this.#block.toString('latin1', start, this.#position);
    const text = decodeHuffman(this.#block.subarray(start, this.#position));
    if (text === undefined) throw new HeaderError('a text in the headers is not compressed as it should be');
    return text;
  }

  #next(): number {
    if (this.isAtEnd) throw new HeaderError('the headers end within a number');
    this.#position += 1;
    return this.#block[this.#position - 1] as number;
  }
}
