import { emptyTable, literal } from './hpack-writer.ts';

/** Names of HPACK's static table that answers need, by their number: RFC 7541, appendix A. */
const contentType = 31;
const staticFields = 61;
const status200 = Buffer.of(0x88);
const httpStatus = 8;
/** Characters of a status message. Encoded, it then fits one frame, and the 8 KiB of headers that gRPC's C library accepts. */
const longestMessage = 800;

/**
 * Writes the headers and trailers of a connection's answers. There are three fields that nearly all of them have; the
 * first answer adds them to the client's HPACK table, and later ones name them by number.
 */
export class ResponseHeaderWriter {
  #remembersType = false;
  #remembersOk = false;
  /** Whether fields are sent as literals each time, for a client whose HPACK table is smaller than usual. */
  #isPlain = false;
  #mustEmptyTable = false;

  /** Stops relying on the client's HPACK table. */
  forget(): void {
    this.#isPlain = true;
    this.#mustEmptyTable = true;
  }

  /** The headers of a response. */
  start(): Buffer {
    if (this.#isPlain) return this.#plain(Buffer.concat([status200, literal(contentType, 'application/grpc')]));
    if (this.#remembersType) return this.#remembersOk ? startAfterOk : startAfterType;
    this.#remembersType = true;
    return firstStart;
  }

  /** The status of a response that is plain HTTP. */
  status(status: number): Buffer {
    return this.#plain(literal(httpStatus, String(status)));
  }

  /** The headers that refuse a request which is no call of gRPC. */
  refusal(status: number, hasText: boolean): Buffer {
    const type = hasText ? [literal(contentType, 'text/plain; charset=utf-8')] : [];
    return this.#plain(Buffer.concat([literal(httpStatus, String(status)), ...type]));
  }

  /** The trailers of a successful response. */
  ok(): Buffer {
    if (this.#isPlain) return this.#plain(statusFields(0, ''));
    if (this.#remembersOk) return laterOk;
    this.#remembersOk = true;
    return firstOk;
  }

  /** The trailers of a failed response; with `isWhole` no headers were sent before. */
  failure(code: number, message: string, isWhole: boolean): Buffer {
    if (latestFailure.code !== code || latestFailure.message !== message)
      latestFailure = { code, message, status: statusFields(code, percentEncode(message.slice(0, longestMessage))) };
    const { status } = latestFailure;
    return isWhole ? Buffer.concat([this.start(), status]) : this.#plain(status);
  }

  #plain(block: Buffer): Buffer {
    if (!this.#mustEmptyTable) return block;
    this.#mustEmptyTable = false;
    return Buffer.concat([emptyTable, block]);
  }
}

const firstStart = Buffer.concat([status200, literal(contentType, 'application/grpc', true)]);
const firstOk = Buffer.concat([literal('grpc-status', '0', true), literal('grpc-message', '', true)]);
/** The latest field has the lowest number. */
const startAfterType = Buffer.concat([status200, Buffer.of(0x80 | (staticFields + 1))]);
const startAfterOk = Buffer.concat([status200, Buffer.of(0x80 | (staticFields + 3))]);
const laterOk = Buffer.of(0x80 | (staticFields + 2), 0x80 | (staticFields + 1));

/** A flood gets the same refusal over and over, and encoding it was a tenth of what a refusal costs. */
let latestFailure = { code: 0, message: '', status: statusFields(0, '') };

function statusFields(code: number, message: string): Buffer {
  return Buffer.concat([literal('grpc-status', String(code)), literal('grpc-message', message)]);
}

/** Everything but printable ASCII, and the percent sign, as gRPC wants a message in a header. */
function percentEncode(message: string): string {
  return [...Buffer.from(message)]
    .map((byte) =>
      byte < 0x20 || byte > 0x7e || byte === 0x25
        ? `%${byte.toString(16).toUpperCase().padStart(2, '0')}`
        : String.fromCharCode(byte),
    )
    .join('');
}
