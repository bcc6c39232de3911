// The holder tells a client how long a request has waited for admission by a field in front of the store's answer. No answer has a field
// with that number, so the answer's decoder skips it.
import { Reader, Writer } from '@flotilla/protocol';

const waitedTag = 2_047 << 3;

/** An encoded answer with its request's wait. */
export function withWait(answer: Uint8Array, waitedMs: number): Uint8Array {
  return Buffer.concat([Writer.create().uint32(waitedTag).uint32(Math.round(waitedMs)).finish(), answer]);
}

/** The wait that an encoded answer tells, if any. */
export function waitOf(answer: Buffer): number | undefined {
  if (answer.length < 3) return undefined;
  const reader = Reader.create(answer);
  return reader.uint32() === waitedTag ? reader.uint32() : undefined;
}
