/** Every frame begins with its length, type, flags and stream: RFC 9113, 4.1. */
export const frameHeadBytes = 9;
/** The longest payload that both sides take without being asked. */
export const maxPayloadBytes = 16_384;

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
export const setting = { headerTableSize: 1, initialWindowSize: 4 } as const;

/** Why a stream or a connection was ended: RFC 9113, 7. */
export const http2Error = {
  none: 0,
  protocol: 1,
  flowControl: 3,
  streamClosed: 5,
  frameSize: 6,
  refusedStream: 7,
  compression: 9,
  enhanceYourCalm: 11,
} as const;

/** Writes a frame's head at a place and returns the place behind it. */
export function writeFrameHead(into: Buffer, at: number, { length, type, flags, stream }: FrameHead): number {
  into.writeUIntBE(length, at, 3);
  into[at + 3] = type;
  into[at + 4] = flags;
  into.writeUInt32BE(stream, at + 5);
  return at + frameHeadBytes;
}

/** The header of a frame. */
export interface FrameHead {
  readonly length: number;
  readonly type: number;
  readonly flags: number;
  readonly stream: number;
}

/** A whole frame. */
export function frameOf(type: number, flags: number, stream: number, payload: Uint8Array): Buffer {
  const frame = Buffer.allocUnsafe(frameHeadBytes + payload.length);
  writeFrameHead(frame, 0, { length: payload.length, type, flags, stream });
  frame.set(payload, frameHeadBytes);
  return frame;
}
