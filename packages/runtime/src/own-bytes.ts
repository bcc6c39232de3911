// A slice of Buffer's pool keeps all 64 KiB of that pool alive, and a decoded field keeps the whole message that came from the network.
//
// Invariant: bytes that are kept beyond a request, or given to a program, have memory of their own.
import { types } from 'node:util';
import { isPlainObject } from './realms.ts';

/** V8 keeps an array of up to this many bytes in its heap, where a copy is cheaper than a look at the array's `buffer`. */
const inHeapBytes = 64;

/** A copy of bytes in memory of its own, and of the same class: a `Buffer` for a `Buffer`, and a plain `Uint8Array` otherwise. */
export function copyBytes(bytes: Uint8Array): Uint8Array {
  return Buffer.isBuffer(bytes) ? copyToOwnBuffer(bytes) : new Uint8Array(bytes);
}

/** A copy in a `Buffer` that is no slice of the pool. */
export function copyToOwnBuffer(bytes: Uint8Array): Buffer {
  const copy = Buffer.allocUnsafeSlow(bytes.length);
  copy.set(bytes);
  return copy;
}

/** The bytes themselves if they fill nearly all of their memory, and otherwise a copy that does. */
export function unpooled(bytes: Uint8Array): Uint8Array {
  const { length } = bytes;
  return length > inHeapBytes && bytes.buffer.byteLength <= length + length / 8 ? bytes : copyBytes(bytes);
}

/** A copy in the pool, for bytes that are soon dropped. `Buffer.from(bytes)` takes twice as long for a short value. */
export function copyToBuffer(bytes: Uint8Array): Buffer {
  const copy = Buffer.allocUnsafe(bytes.length);
  copy.set(bytes);
  return copy;
}

/**
 * A copy of a message that shares no bytes with the original. Bytes, arrays and plain objects are copied at every depth; instances of
 * other classes are passed on as they are.
 */
export function withOwnBytes<Message>(message: Message): Message {
  if (typeof message !== 'object' || message === null) return message;
  if (types.isUint8Array(message)) return copyBytes(message) as Message;
  if (Array.isArray(message)) return message.map(withOwnBytes) as Message;
  if (!isPlainObject(message as unknown)) return message;
  const copy = { ...message };
  for (const name in copy) {
    const field = copy[name];
    if (typeof field === 'object') copy[name] = withOwnBytes(field);
  }
  return copy;
}
