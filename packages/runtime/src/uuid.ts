// UUIDs of version 7 (RFC 9562), with a counter that orders those of one millisecond:
//
//   48 bits Unix time in milliseconds, 4 bits version, 12 bits counter, 2 bits variant, 62 random bits
import type { Clock } from './clock.ts';
import type { Runtime } from './runtime.ts';

const counterEnd = 2 ** 12;

/** The latest UUID of each clock, and so of each process. */
const latest = new WeakMap<Clock, { readonly ms: number; readonly counter: number }>();

/** A UUID that is greater than all earlier ones of this process, also after its clock has been set back. */
export function nextUuid({ clock, fillSecurely, random }: Pick<Runtime, 'clock' | 'fillSecurely' | 'random'>): Buffer {
  const bytes = Buffer.alloc(16);
  if (fillSecurely !== undefined) fillSecurely(bytes);
  else for (let at = 0; at < bytes.length; at += 4) bytes.writeUInt32BE(random.integer(0, 2 ** 32), at);
  const last = latest.get(clock) ?? { ms: 0, counter: 0 };
  let ms = Math.max(Math.floor(clock.wallMs()), last.ms);
  let counter = ms === last.ms ? last.counter + 1 : 0;
  if (counter === counterEnd) {
    ms += 1;
    counter = 0;
  }
  latest.set(clock, { ms, counter });
  bytes.writeUIntBE(ms, 0, 6);
  bytes.writeUInt16BE(0x7000 | counter, 6);
  bytes.writeUInt8(0x80 | (bytes.readUInt8(8) & 0x3f), 8);
  return bytes;
}

/** The usual text of a UUID, which sorts as its bytes do. */
export function uuidText(uuid: Buffer): string {
  const hex = uuid.toString('hex');
  return `${hex.slice(0, 8)}-${hex.slice(8, 12)}-${hex.slice(12, 16)}-${hex.slice(16, 20)}-${hex.slice(20)}`;
}
