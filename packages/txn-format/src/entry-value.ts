// How a collection stores a value: one byte, for an entry that expires eight more, and then the value itself.
//
//   0               the entry does not expire
//   1 MILLISECONDS  it expires at this Unix time
//   2 MILLISECONDS  it lives so long. Clients send this form, and the leader turns it into the first by its own clock.

const lasting = 0;
const untilTime = 1;
const forTime = 2;
const longHeaderBytes = 9;
const jsonNumber = /^-?(0|[1-9]\d*)(\.\d+)?([eE][+-]?\d+)?$/;

/** The most bytes of the user's part of a value. This leaves room for the expiry below the limit of a transactional value. */
export const maxContentBytes: number = 6 * 1024 * 1024 - 16;

/** A value as a client sends it, with its time to live if it has one. */
export function entryValue(content: Uint8Array | string, ttlMs: number | undefined): Uint8Array {
  return withHeader(content, ttlMs === undefined ? lasting : forTime, ttlMs ?? 0);
}

/** A value as it is stored, with its expiry if it has one. */
export function storedValue(content: Uint8Array | string, expiresAtMs: number | undefined): Uint8Array {
  return withHeader(content, expiresAtMs === undefined ? lasting : untilTime, expiresAtMs ?? 0);
}

/** A value with other content, and the same expiry or time to live. */
export function withContent(value: Uint8Array, content: Uint8Array | string): Uint8Array {
  const ttlMs = timeOf(value, forTime);
  return ttlMs === undefined ? storedValue(content, expiryOf(value)) : entryValue(content, ttlMs);
}

/** The user's part of a value, as a view. */
export function contentOf(value: Uint8Array): Uint8Array {
  return value.subarray(contentStartOf(value));
}

/** Where the user's part of a value begins. */
export function contentStartOf(value: Uint8Array): number {
  return value[0] === lasting ? 1 : longHeaderBytes;
}

/** The stored value whose content is the part of a key behind its prefix. The inverse of `prefixedContent`. */
export function storedKeyRest(key: Uint8Array, prefixBytes: number, expiresAtMs: number | undefined): Uint8Array {
  if (expiresAtMs !== undefined) return storedValue(key.subarray(prefixBytes), expiresAtMs);
  const bytes = Buffer.allocUnsafe(1 + key.length - prefixBytes);
  bytes[0] = lasting;
  for (let at = 1; at < bytes.length; at += 1) bytes[at] = key[prefixBytes + at - 1] as number;
  return bytes;
}

/** The user's part of a short value behind a prefix, as a copy. A loop is quicker than a view and `Buffer.concat`. */
export function prefixedContent(prefix: Uint8Array, value: Uint8Array): Uint8Array {
  const from = Math.min(contentStartOf(value), value.length);
  const bytes = Buffer.allocUnsafe(prefix.length + value.length - from);
  bytes.set(prefix);
  for (let at = from; at < value.length; at += 1) bytes[prefix.length + at - from] = value[at] as number;
  return bytes;
}

/** The number in a stored value; `NaN` for any other value. */
export function numberIn(value: Uint8Array): number {
  const content = contentOf(value);
  const text = content.length > 400 ? '' : Buffer.from(content).toString('latin1');
  return jsonNumber.test(text) ? Number(text) : Number.NaN;
}

/** When a stored value expires, as Unix time in milliseconds. */
export function expiryOf(value: Uint8Array): number | undefined {
  return timeOf(value, untilTime);
}

/** Whether a value has a time to live, which is yet to become an expiry. */
export function hasTimeToLive(value: Uint8Array): boolean {
  return timeOf(value, forTime) !== undefined;
}

/** Turns a value's time to live into an expiry. */
export function withFixedExpiry(value: Uint8Array, nowMs: number): Uint8Array {
  const ttlMs = timeOf(value, forTime);
  return ttlMs === undefined ? value : storedValue(contentOf(value), nowMs + ttlMs);
}

function timeOf(value: Uint8Array, form: number): number | undefined {
  if (value[0] !== form || value.length < longHeaderBytes) return undefined;
  const ms = new DataView(value.buffer, value.byteOffset).getFloat64(1);
  return Number.isFinite(ms) ? ms : undefined;
}

function withHeader(content: Uint8Array | string, form: number, ms: number): Uint8Array {
  const headerBytes = form === lasting ? 1 : longHeaderBytes;
  const bytes = Buffer.allocUnsafe(headerBytes + Buffer.byteLength(content));
  bytes[0] = form;
  if (form !== lasting) bytes.writeDoubleBE(ms, 1);
  if (typeof content === 'string') bytes.write(content, headerBytes);
  else bytes.set(content, headerBytes);
  return bytes;
}
