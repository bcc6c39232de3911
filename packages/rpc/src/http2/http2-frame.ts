/** The first bytes of every HTTP/2 connection. */
export const http2Preface: Uint8Array = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');
/** The size of an HPACK table, unless settings say otherwise. */
export const defaultTableBytes = 4_096;
/** Every frame begins with its length, type, flags and stream: RFC 9113, 4.1. */
export const frameHeaderBytes = 9;
/** The longest payload that both sides take without being asked. */
export const maxPayloadBytes = 16_384;
/** The most bytes that a flow-control window may have. */
export const largestWindow = 0x7fff_ffff;

/** Kinds of frames: RFC 9113, 6. */
export const frameType = {
  data: 0,
  headers: 1,
  priority: 2,
  reset: 3,
  settings: 4,
  pushPromise: 5,
  ping: 6,
  goAway: 7,
  windowUpdate: 8,
  continuation: 9,
} as const;

/** What a frame's flags mean; the same bit does for `endStream` and `ack`. */
export const frameFlag = { endStream: 0x1, ack: 0x1, endHeaders: 0x4, padded: 0x8, priority: 0x20 } as const;

/** Settings that either side tells the other. */
export const setting = {
  headerTableSize: 1,
  enablePush: 2,
  maxConcurrentStreams: 3,
  initialWindowSize: 4,
  maxFrameSize: 5,
} as const;

/** Why a stream or a connection was ended: RFC 9113, 7. */
export const http2Error = {
  none: 0,
  protocol: 1,
  flowControl: 3,
  streamClosed: 5,
  frameSize: 6,
  refusedStream: 7,
  cancel: 8,
  compression: 9,
  enhanceYourCalm: 11,
} as const;

/** Writes a frame's header at a place and returns the place behind it. */
export function writeFrameHeader(into: Buffer, at: number, { length, type, flags, stream }: FrameHeader): number {
  into.writeUIntBE(length, at, 3);
  into[at + 3] = type;
  into[at + 4] = flags;
  into.writeUInt32BE(stream, at + 5);
  return at + frameHeaderBytes;
}

/** The header of a frame. */
export interface FrameHeader {
  readonly length: number;
  readonly type: number;
  readonly flags: number;
  readonly stream: number;
}

/** A whole frame. */
export function frameOf(type: number, flags: number, stream: number, payload: Uint8Array): Buffer {
  const frame = Buffer.allocUnsafe(frameHeaderBytes + payload.length);
  writeFrameHeader(frame, 0, { length: payload.length, type, flags, stream });
  frame.set(payload, frameHeaderBytes);
  return frame;
}

/** The header of the frame that begins at a place. */
export function readFrameHeader(bytes: Buffer, at: number): FrameHeader {
  return {
    length: bytes.readUIntBE(at, 3),
    type: bytes[at + 3] as number,
    flags: bytes[at + 4] as number,
    stream: bytes.readUInt32BE(at + 5) & 0x7fff_ffff,
  };
}

/** A WINDOW_UPDATE or RST_STREAM frame, whose payload is one number. */
export function numberFrame(type: number, stream: number, value: number): Buffer {
  const payload = Buffer.alloc(4);
  payload.writeUInt32BE(value, 0);
  return frameOf(type, 0, stream, payload);
}

/** A SETTINGS frame. */
export function settingsFrame(settings: readonly (readonly [name: number, value: number])[]): Buffer {
  const payload = Buffer.alloc(6 * settings.length);
  for (const [position, [name, value]] of settings.entries()) {
    payload.writeUInt16BE(name, 6 * position);
    payload.writeUInt32BE(value, 6 * position + 2);
  }
  return frameOf(frameType.settings, 0, 0, payload);
}

/** The frame that announces the end of a connection. No stream after `lastStream` has been begun. */
export function goAwayFrame(lastStream: number, code: number, message: string): Buffer {
  const payload = Buffer.concat([Buffer.alloc(8), Buffer.from(message)]);
  payload.writeUInt32BE(lastStream, 0);
  payload.writeUInt32BE(code, 4);
  return frameOf(frameType.goAway, 0, 0, payload);
}
