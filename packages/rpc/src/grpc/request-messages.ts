import { gunzipSync, inflateSync } from 'node:zlib';
import { isBuiltInError } from '@flotilla/runtime';
import type { Http2Stream } from '../http2/http2-stream.ts';
import { FrameError, FrameReader, isCompressed } from './grpc-message.ts';
import { grpcStatus } from './grpc-status.ts';

/** A request that cannot be read, with the status that gRPC's server for Go gives for it. etcd's clients know those texts. */
export class UnreadableRequest extends Error {
  readonly code: number;

  constructor(code: number, message: string) {
    super(message);
    this.name = 'UnreadableRequest';
    this.code = code;
  }
}

/** For a call of one request that brings none or several. */
export const notOneMessage = new UnreadableRequest(
  grpcStatus.INTERNAL,
  'grpc: the request must be exactly one whole message',
);
/** For a stream whose last request is not whole. */
export const cutShort = new UnreadableRequest(grpcStatus.INTERNAL, 'grpc: the stream ends within a message');
const decompressors = new Map([
  ['gzip', gunzipSync],
  ['deflate', inflateSync],
]);

/** The refusal of a compression that the server does not know. */
export function unknownEncoding(encoding: string): UnreadableRequest {
  const text = `grpc: Decompressor is not installed for grpc-encoding "${encoding}"`;
  return new UnreadableRequest(grpcStatus.UNIMPLEMENTED, text);
}

/** The messages in the bytes of one request. Each method throws an {@link UnreadableRequest}. */
export class RequestMessages {
  readonly #frames: FrameReader;
  readonly #encoding: string;
  readonly #maxBytes: number;

  constructor({ headers }: Http2Stream, maxBytes: number) {
    this.#frames = new FrameReader(maxBytes, true);
    this.#encoding = headers.get('grpc-encoding') ?? '';
    this.#maxBytes = maxBytes;
  }

  get isWithinMessage(): boolean {
    return this.#frames.isWithinMessage;
  }

  /** Takes in bytes, and returns the messages that are whole now. They may still be compressed. */
  push(chunk: Buffer): Buffer[] {
    try {
      return this.#frames.push(chunk);
    } catch (error) {
      if (!(error instanceof FrameError)) throw error;
      throw error.kind === 'tooLarge' ? this.#tooLarge(String(error.size)) : unknownEncoding(this.#encoding);
    }
  }

  /** A message without its compression. A small message may become a large one, so this is called only when the message is due. */
  unpack(message: Buffer): Buffer {
    if (!isCompressed(message)) return message;
    const decompress = decompressors.get(this.#encoding);
    if (decompress === undefined) throw unknownEncoding(this.#encoding);
    try {
      return decompress(message, { maxOutputLength: this.#maxBytes });
    } catch (error) {
      if (isBuiltInError(error, 'RangeError')) throw this.#tooLarge('more');
      throw new UnreadableRequest(grpcStatus.INTERNAL, 'grpc: failed to decompress the received message');
    }
  }

  #tooLarge(size: string): UnreadableRequest {
    const text = `grpc: received message larger than max (${size} vs. ${this.#maxBytes})`;
    return new UnreadableRequest(grpcStatus.RESOURCE_EXHAUSTED, text);
  }
}
