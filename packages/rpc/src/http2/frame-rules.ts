// The rules of RFC 9113, 6 that a frame has to follow whatever the state of the connection is.
import {
  type FrameHeader,
  frameFlag,
  frameType,
  http2Error,
  largestWindow,
  maxPayloadBytes,
  setting,
} from './http2-frame.ts';

/** A protocol violation by the peer that ends the connection, with the HTTP/2 error code to send. */
export class ProtocolError extends Error {
  readonly code: number;

  constructor(code: number, message: string) {
    super(message);
    this.name = 'ProtocolError';
    this.code = code;
  }
}

interface FrameRule {
  readonly name: string;
  /** Whether the frame belongs to a stream or to the connection; `undefined` for either. */
  readonly hasStream: boolean | undefined;
  readonly fits?: (header: FrameHeader) => boolean;
}

/** By the type of frame. Frames of other types are ignored. */
const rules: Readonly<Record<number, FrameRule>> = {
  [frameType.data]: { name: 'DATA', hasStream: true },
  [frameType.headers]: { name: 'HEADERS', hasStream: true },
  [frameType.priority]: { name: 'PRIORITY', hasStream: true, fits: ({ length }) => length === 5 },
  [frameType.reset]: { name: 'RST_STREAM', hasStream: true, fits: ({ length }) => length === 4 },
  [frameType.settings]: {
    name: 'SETTINGS',
    hasStream: false,
    fits: ({ flags, length }) => ((flags & frameFlag.ack) === 0 ? length % 6 === 0 : length === 0),
  },
  [frameType.ping]: { name: 'PING', hasStream: false, fits: ({ length }) => length === 8 },
  [frameType.goAway]: { name: 'GOAWAY', hasStream: false, fits: ({ length }) => length >= 8 },
  [frameType.windowUpdate]: { name: 'WINDOW_UPDATE', hasStream: undefined, fits: ({ length }) => length === 4 },
  [frameType.continuation]: { name: 'CONTINUATION', hasStream: true },
};

/** Checks a frame as soon as its header is there. @throws {ProtocolError} */
export function checkFrameHeader(header: FrameHeader): void {
  const { length, stream, type } = header;
  if (length > maxPayloadBytes) throw new ProtocolError(http2Error.frameSize, `a frame has ${length} bytes`);
  if (type === frameType.pushPromise) throw new ProtocolError(http2Error.protocol, 'PUSH_PROMISE is not allowed');
  const rule = rules[type];
  if (rule === undefined) return;
  if (rule.hasStream === (stream === 0)) {
    throw new ProtocolError(http2Error.protocol, `a ${rule.name} frame must not have the stream number ${stream}`);
  }
  if (rule.fits?.(header) === false) {
    throw new ProtocolError(http2Error.frameSize, `a ${rule.name} frame must not have ${length} bytes`);
  }
}

/** The settings in a SETTINGS frame, in their order. @throws {ProtocolError} for a value that is out of its range. */
export function readSettings(payload: Buffer): (readonly [name: number, value: number])[] {
  return Array.from({ length: payload.length / 6 }, (_, position) => {
    const [name, value] = [payload.readUInt16BE(6 * position), payload.readUInt32BE(6 * position + 2)];
    if (name === setting.initialWindowSize && value > largestWindow) {
      throw new ProtocolError(http2Error.flowControl, 'a window is too large');
    }
    const isWrongSize = name === setting.maxFrameSize && (value < maxPayloadBytes || value >= 2 ** 24);
    if (isWrongSize || (name === setting.enablePush && value > 1)) {
      throw new ProtocolError(http2Error.protocol, `setting ${name} must not be ${value}`);
    }
    return [name, value];
  });
}

/** A payload without its padding. @throws {ProtocolError} */
export function unpadded(flags: number, payload: Buffer): Buffer {
  if ((flags & frameFlag.padded) === 0) return payload;
  const padding = payload[0];
  if (padding === undefined || padding >= payload.length) {
    throw new ProtocolError(http2Error.protocol, 'a frame has more padding than bytes');
  }
  return payload.subarray(1, payload.length - padding);
}

/** The compressed headers within a HEADERS frame: without padding and priority. @throws {ProtocolError} */
export function headerBlockOf({ flags, stream }: FrameHeader, payload: Buffer): Buffer {
  const block = unpadded(flags, payload);
  if ((flags & frameFlag.priority) === 0) return block;
  if (block.length < 5) throw new ProtocolError(http2Error.frameSize, 'a HEADERS frame ends within its priority');
  checkPriority(stream, block);
  return block.subarray(5);
}

/** @throws {ProtocolError} */
export function checkPriority(stream: number, priority: Buffer): void {
  if ((priority.readUInt32BE(0) & largestWindow) !== stream) return;
  throw new ProtocolError(http2Error.protocol, 'a stream must not depend on itself');
}
