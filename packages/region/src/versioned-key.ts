import { compareKeys } from './key-range.ts';

/**
 * The prefix of transactional keys in the cluster. A key is kept in several versions, which lie together: its bytes in groups of
 * eight, each followed by 255 less the padding of the last one, and then the version.
 */
export const transactionalKeyPrefix = 't';

const prefixByte = transactionalKeyPrefix.charCodeAt(0);
const markedGroupBytes = 9;
const fullGroup = 0xff;
/** The marker of a group that consists only of padding. */
const firstMarker = fullGroup - 8;

/** How many bytes of a key come before its version; 0 for a key that is not transactional, or is cut off in the middle. */
export function transactionalKeyLength(bytes: Uint8Array): number {
  if (bytes[0] !== prefixByte) return 0;
  for (let marker = markedGroupBytes; marker < bytes.length; marker += markedGroupBytes) {
    if (bytes[marker] !== fullGroup) return marker + 1;
  }
  return 0;
}

/** The key with all its versions behind it: regions have their bounds there, and never between two versions. */
export function withoutVersion(key: Uint8Array): Uint8Array {
  const length = transactionalKeyLength(key);
  return length === 0 || length === key.length ? key : key.subarray(0, length);
}

/**
 * Whether the key is for records of transactions alone. Each of theirs has a marker behind its first group, a byte that no text has:
 * so TinyKV's raw calls, whose users' keys stand in the cluster as they are, keep texts that begin with the same letter.
 */
export function isForTransactions(key: Uint8Array): boolean {
  return key[0] === prefixByte && key.some((byte) => byte >= firstMarker);
}

/** Whether a region may begin at the key. */
export function mayBeBound(key: Uint8Array): boolean {
  return compareKeys(withoutVersion(key), key) === 0;
}
