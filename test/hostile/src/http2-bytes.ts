/** The first bytes of an HTTP/2 client: the preface, its settings, and its acknowledgement of the server's. */
export function http2Opening(): Buffer {
  return Buffer.concat([Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'), http2Frame(4, 0, 0), http2Frame(4, 1, 0)]);
}

/** A frame of RFC 9113, section 4.1. */
export function http2Frame(type: number, flags: number, stream: number, payload: Uint8Array = Buffer.alloc(0)): Buffer {
  const head = Buffer.of(0, 0, 0, type, flags, 0, 0, 0, 0);
  head.writeUIntBE(payload.length, 0, 3);
  head.writeUInt32BE(stream, 5);
  return Buffer.concat([head, payload]);
}

/** The headers of a gRPC request as HPACK literals. `first` is 0x40 for fields that enter the table. */
export function grpcHeaders(path: string, first = 0): Buffer {
  const fields = {
    ':method': 'POST',
    ':scheme': 'http',
    ':path': path,
    ':authority': 'localhost',
    'content-type': 'application/grpc',
  };
  return hpackFields(fields, first);
}

/** Short fields as HPACK literals. */
export function hpackFields(fields: object, first = 0): Buffer {
  const text = (value: string): Buffer => Buffer.concat([Buffer.of(value.length), Buffer.from(value)]);
  return Buffer.concat(Object.entries(fields).flatMap(([name, value]) => [Buffer.of(first), text(name), text(value)]));
}
