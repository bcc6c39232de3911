import { types } from 'node:util';
import { isPlainObject } from './realms.ts';

/** A copy of bytes, of the same class: a `Buffer` for a `Buffer`, and a plain `Uint8Array` otherwise. */
export function copyBytes(bytes: Uint8Array): Uint8Array {
  return Buffer.isBuffer(bytes) ? copyToBuffer(bytes) : new Uint8Array(bytes);
}

/** As `Buffer.from(bytes)`, which takes twice as long for a short value, because it first finds out what it was given. */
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
