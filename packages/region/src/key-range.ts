import type { metapb } from '@flotilla/protocol';

/** The keys from `startKey` to just before `endKey`, in byte order. An empty end key is the end of the key space. */
export type KeyRange = Pick<metapb.Region, 'startKey' | 'endKey'>;

/** Up to this many bytes a loop compares or copies faster than a call into Node does. */
const maxLoopBytes = 96;

/** Byte order of two keys: -1, 0 or 1. Bytes are unsigned, and a prefix comes first. */
export function compareKeys(left: Uint8Array, right: Uint8Array): number {
  const common = Math.min(left.length, right.length);
  if (common > maxLoopBytes) return Buffer.compare(left, right);
  for (let at = 0; at < common; at += 1) {
    if (left[at] !== right[at]) return (left[at] as number) < (right[at] as number) ? -1 : 1;
  }
  return Math.sign(left.length - right.length);
}

/** Whether a key begins with a prefix. */
export function hasPrefix(key: Uint8Array, prefix: Uint8Array): boolean {
  for (let at = 0; at < prefix.length; at += 1) if (key[at] !== prefix[at]) return false;
  return true;
}

/** A key as a string with one character for each byte, for maps. Such strings sort as the keys do. */
export function keyText(key: Uint8Array): string {
  return (key instanceof Buffer ? key : Buffer.from(key)).toString('latin1');
}

/** The key that has this `keyText`. */
export function keyOfText(text: string): Uint8Array {
  if (text.length > maxLoopBytes) return Buffer.from(text, 'latin1');
  const key = Buffer.allocUnsafe(text.length);
  for (let at = 0; at < text.length; at += 1) key[at] = text.charCodeAt(at);
  return key;
}

/** The first key after `key`. */
export function successorOf(key: Uint8Array): Uint8Array {
  const next = Buffer.allocUnsafe(key.length + 1);
  next.set(key);
  next[key.length] = 0;
  return next;
}

/**
 * A key so shortly before `end` that a region hardly ever begins between the two: by it a reverse scan finds its first region. An
 * empty `end` is the end of all keys.
 */
export function keyBefore(end: Uint8Array): Uint8Array {
  const last = end.at(-1);
  if (last === 0) return end.subarray(0, -1);
  const key = Buffer.allocUnsafe(Math.max(end.length, 1) + 32);
  key.set(end);
  for (let at = end.length; at < key.length; at += 1) key[at] = 0xff;
  if (last !== undefined) key[end.length - 1] = last - 1;
  return key;
}

/** The first key after all keys that begin with `prefix`; empty when there is none, that is, for all-0xff prefixes. */
export function prefixEnd(prefix: Uint8Array): Uint8Array {
  let length = prefix.length;
  while (length > 0 && prefix[length - 1] === 0xff) length -= 1;
  // Not `slice`: a Buffer's shares its memory. And a view would make V8 move a short array out of its heap.
  const end = new Uint8Array(length === prefix.length ? prefix : prefix.subarray(0, length));
  if (length > 0) end[length - 1] = (end[length - 1] as number) + 1;
  return end;
}

/** Whether the region's range holds `key`. */
export function isKeyInRegion(key: Uint8Array, region: KeyRange): boolean {
  return compareKeys(key, region.startKey) >= 0 && endsAfter(region, key);
}

/** Whether a region could be split at `key`: both sides would have keys. */
export function isStrictlyWithin(key: Uint8Array, region: KeyRange): boolean {
  return compareKeys(key, region.startKey) > 0 && endsAfter(region, key);
}

/** Whether the range goes on beyond `key`. */
export function endsAfter({ endKey }: KeyRange, key: Uint8Array): boolean {
  return endKey.length === 0 || compareKeys(key, endKey) < 0;
}

/** Whether two ranges have a key in common. */
export function overlap(left: KeyRange, right: KeyRange): boolean {
  return endsAfter(left, right.startKey) && endsAfter(right, left.startKey);
}

/** The keys that two ranges have in common; `undefined` if there are none. */
export function intersectionOf(left: KeyRange, right: KeyRange): KeyRange | undefined {
  if (!overlap(left, right)) return undefined;
  return {
    startKey: compareKeys(left.startKey, right.startKey) > 0 ? left.startKey : right.startKey,
    endKey: left.endKey.length > 0 && endsAfter(right, left.endKey) ? left.endKey : right.endKey,
  };
}
