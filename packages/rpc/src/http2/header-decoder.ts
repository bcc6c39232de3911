import { BlockReader, HeaderError, textOf } from './hpack-reader.ts';
import { RequestHeaders } from './request-headers.ts';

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
 * Reads the headers that come over a connection (HPACK, RFC 7541). A peer sends the same bytes for most of its requests or answers; as long as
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
    const headers = new RequestHeaders();
    let bytes = 0;
    let hasChangedTable = false;
    while (!reader.isAtEnd) {
      const first = reader.peek();
      if (first >= 0x20 && first < 0x40) {
        if (bytes > 0) throw new HeaderError('the size of the table changes behind a header');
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
      headers.add(...field);
    }
    if (hasChangedTable || this.#remembered.size >= mostRemembered) this.#remembered.clear();
    if (!hasChangedTable && block.length <= mostRememberedBytes) this.#remembered.set(text, headers);
    return headers;
  }

  #literal(reader: BlockReader, prefix: number): Field {
    const index = reader.integer(prefix);
    const name = index === 0 ? textOf(reader.text()) : this.#field(index)[0];
    return [name, textOf(reader.text())];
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
