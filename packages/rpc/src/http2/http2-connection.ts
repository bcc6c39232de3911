import type { Socket } from 'node:net';
import { onRetired } from '@flotilla/security';
import { ProtocolError } from './frame-rules.ts';
import { literals } from './hpack-writer.ts';
import { type EndpointOptions, Http2Endpoint } from './http2-endpoint.ts';
import {
  defaultTableBytes,
  frameType,
  goAwayFrame,
  http2Error,
  http2Preface,
  numberFrame,
  setting,
  settingsFrame,
} from './http2-frame.ts';
import { type AnswerEnd, Http2Stream } from './http2-stream.ts';
import type { RequestHeaders } from './request-headers.ts';
import { ResponseHeaderWriter } from './response-headers.ts';

/** The options of an HTTP/2 connection. */
export interface Http2ConnectionOptions extends EndpointOptions {
  /** Takes each request as soon as its headers are there. */
  readonly onStream: (stream: Http2Stream) => void;
  /** Streams that may be open at once; a client keeps further calls waiting. Defaults to `mostStreams`. */
  readonly maxStreams?: number | undefined;
}

/** Bytes of a request that may be under way. */
const streamWindow = 1024 * 1024;
/** A limit of open streams that lies above the watches of a large client. */
export const mostStreams = 16_384;
/** Streams that were reset here and are remembered, because the client may have had frames under way. */
const mostRememberedResets = 2 * mostStreams;
/** Frames that are taken in one go, so that a burst does not hold up other connections. A client with many open streams gets fewer. */
const framesPerTurn = 256;
const framesPerTurnOfCrowded = 16;
const crowdedStreams = 1_024;
/**
 * How long a connection that has said everything waits for the client to close it. Closing a socket that still receives resets it, and the
 * client might lose the last answers.
 */
const lingerMs = 250;

/** The server's end of an HTTP/2 connection on which gRPC is spoken. */
export class Http2Connection extends Http2Endpoint {
  protected lastStream = 0;
  readonly #options: Http2ConnectionOptions;
  readonly #answers = new ResponseHeaderWriter();
  readonly #resetHere = new Set<number>();
  #maxStreams: number;
  #isClosing = false;

  constructor(socket: Socket, options: Http2ConnectionOptions) {
    super(socket, options, streamWindow);
    this.#options = options;
    this.#maxStreams = options.maxStreams ?? mostStreams;
    // The port has looked at the preface.
    this.begin([[setting.maxConcurrentStreams, this.#maxStreams]], http2Preface.length);
    onRetired(socket, () => this.close());
  }

  /** Whether it has ended, or takes no requests any more. */
  get isClosed(): boolean {
    return this.#isClosing || this.socket.destroyed;
  }

  /** Raises the number of streams that may be open at once. */
  allowStreams(maxStreams: number): void {
    if (maxStreams <= this.#maxStreams) return;
    this.#maxStreams = maxStreams;
    this.out.write(settingsFrame([[setting.maxConcurrentStreams, maxStreams]]));
  }

  /** Whether a request is under way, or an answer has not left yet. */
  get hasUnanswered(): boolean {
    return this.streams.size > 0 || this.unsentBytes > 0;
  }

  /**
   * Takes no more requests, and ends once those under way are answered. Some clients show the reason to their users. `unbegun` is the latest
   * request, if that is not to be answered either.
   */
  close(reason = '', unbegun?: Http2Stream): void {
    const lastBegun = unbegun === undefined ? this.lastStream : Math.max(unbegun.id - 2, 0);
    if (!this.#isClosing) this.out.write(goAwayFrame(lastBegun, http2Error.none, reason));
    this.#isClosing = true;
    unbegun?.reset(http2Error.refusedStream);
    this.#endWhenIdle();
  }

  override send(stream: Http2Stream): void {
    if (stream.plain !== undefined && !stream.hasStarted) {
      stream.hasStarted = true;
      const { fields, status } = stream.plain;
      this.writeHeaders(stream.id, Buffer.concat([this.#answers.status(status), literals(fields)]), false);
    }
    super.send(stream);
  }

  protected get framesPerTurn(): number {
    return this.streams.size > crowdedStreams ? framesPerTurnOfCrowded : framesPerTurn;
  }

  protected firstHeaders(stream: Http2Stream): Buffer | undefined {
    if (stream.hasStarted) return undefined;
    stream.hasStarted = true;
    return this.#answers.start();
  }

  protected writeEnd(stream: Http2Stream): void {
    const { code, httpStatus, message, trailers } = stream.end as AnswerEnd;
    if (httpStatus !== undefined) this.#writeRefusal(stream, httpStatus, Buffer.from(message));
    else if (stream.plain !== undefined) this.writeLastData(stream, Buffer.alloc(0));
    else {
      const start = code === 0 ? this.firstHeaders(stream) : undefined;
      if (start !== undefined) this.writeHeaders(stream.id, start, false);
      const status = code === 0 ? this.#answers.ok() : this.#answers.failure(code, message, !stream.hasStarted);
      this.writeHeaders(stream.id, trailers === undefined ? status : Buffer.concat([status, literals(trailers)]), true);
    }
    this.forget(stream, stream.hasPeerEnded ? undefined : http2Error.none);
  }

  protected takeHeaders(id: number, headers: RequestHeaders, isLast: boolean): void {
    const known = this.streams.get(id);
    if (known !== undefined) {
      if (!isLast || known.hasPeerEnded) throw new ProtocolError(http2Error.protocol, 'a request has headers twice');
      this.takeEnd(known);
      return;
    }
    if (this.#resetHere.has(id)) return;
    if (id <= this.lastStream) throw new ProtocolError(http2Error.protocol, 'the numbers of new streams must rise');
    if (id % 2 === 0) throw new ProtocolError(http2Error.protocol, 'a client opens streams with odd numbers');
    this.lastStream = id;
    if (headers.isMalformed || this.#isClosing || this.streams.size >= this.#maxStreams) {
      this.#refuse(id, headers.isMalformed ? http2Error.protocol : http2Error.refusedStream);
      return;
    }
    const stream = new Http2Stream(this, id, headers, this.initialSendWindow);
    // An answer that is given at once then needs no reset.
    stream.hasPeerEnded = isLast;
    this.streams.set(id, stream);
    this.#options.onStream(stream);
    if (isLast) this.takeEnd(stream);
  }

  protected takeEnd(stream: Http2Stream): void {
    stream.hasPeerEnded = true;
    if (!stream.isClosed) stream.onEnd();
  }

  protected takeLateData(id: number): void {
    if (!this.#resetHere.has(id)) this.#refuse(id, http2Error.streamClosed);
  }

  protected takeSettings(settings: ReadonlyMap<number, number>): void {
    if ((settings.get(setting.headerTableSize) ?? defaultTableBytes) < defaultTableBytes) this.#answers.forget();
  }

  protected forgot({ id }: Http2Stream, code: number | undefined): void {
    if (code !== undefined) this.#rememberReset(id);
    this.#endWhenIdle();
  }

  /** The text is left out if the client has no room for it. */
  #writeRefusal(stream: Http2Stream, httpStatus: number, text: Buffer): void {
    const hasText = text.length > 0 && this.takeRoom(stream, text.length);
    this.writeHeaders(stream.id, this.#answers.refusal(httpStatus, hasText), !hasText);
    if (hasText) this.writeLastData(stream, text);
  }

  #refuse(id: number, code: number): void {
    this.#rememberReset(id);
    this.out.write(numberFrame(frameType.reset, id, code));
  }

  #rememberReset(id: number): void {
    if (this.#resetHere.size >= mostRememberedResets)
      this.#resetHere.delete(this.#resetHere.values().next().value as number);
    this.#resetHere.add(id);
  }

  #endWhenIdle(): void {
    const { socket } = this;
    if (!this.#isClosing || this.streams.size > 0 || socket.writableEnded) return;
    this.out.flush();
    socket.end(() => {
      const linger = this.#options.timers.after(lingerMs, () => socket.destroy());
      this.whenClosed(() => linger.cancel());
    });
  }
}
