// How transactional keys and their versions lie in the cluster's key space.
//
//   user's key K               t E(K)                   locks, heads, bounds of regions
//   a version at timestamp T   t E(K) 2^64-1-T          values by their start, write records by their commit
//
// E cuts a key into groups of eight bytes, pads the last one with zeros, and ends each with 255 less the padding. So byte order
// stays, no key is the beginning of another, and the versions of a key lie together, newest first.
import {
  compareKeys,
  type KeyRange,
  successorOf,
  transactionalKeyLength,
  transactionalKeyPrefix,
} from '@flotilla/region';
import { maxTimestamp, readTimestamp, writeTimestamp } from './timestamp.ts';

const prefixByte = transactionalKeyPrefix.charCodeAt(0);
const groupBytes = 8;
const markedGroupBytes = groupBytes + 1;
const fullGroup = 0xff;
const timestampBytes = 8;

/** E(key): keeps byte order, and no key is the beginning of another. */
export function encodeKey(key: Uint8Array): Uint8Array {
  return encodeAt(key, 0, 0);
}

/** E(key) and a timestamp: in the order of keys, and newest first. */
export function encodeVersionedKey(key: Uint8Array, timestamp: bigint): Uint8Array {
  const encoded = encodeAt(key, 0, timestampBytes);
  writeTimestamp(encoded, encoded.length - timestampBytes, maxTimestamp - timestamp);
  return encoded;
}

/** The key of the cluster that stands for a user's key. */
export function clusterKeyOf(key: Uint8Array): Uint8Array {
  const encoded = encodeAt(key, 1, 0);
  encoded[0] = prefixByte;
  return encoded;
}

/** As `compareKeys(clusterKeyOf(key), other)`, without making the key of the cluster. */
export function compareAsClusterKey(key: Uint8Array, other: Uint8Array): number {
  const length = 1 + (Math.floor(key.length / groupBytes) + 1) * markedGroupBytes;
  const common = Math.min(length, other.length);
  for (let at = 0, from = 0; at < common; at += 1) {
    let byte: number;
    if (at === 0) byte = prefixByte;
    else if (at % markedGroupBytes === 0) byte = fullGroup - Math.max(0, from - key.length);
    else {
      byte = from < key.length ? (key[from] as number) : 0;
      from += 1;
    }
    if (byte !== other[at]) return byte < (other[at] as number) ? -1 : 1;
  }
  return Math.sign(length - other.length);
}

/** Whether a user's key lies in a range of the cluster, such as a region. */
export function holdsKey({ endKey, startKey }: KeyRange, key: Uint8Array): boolean {
  return compareAsClusterKey(key, startKey) >= 0 && (endKey.length === 0 || compareAsClusterKey(key, endKey) < 0);
}

/** Whether all of a range of users' keys lies in a range of the cluster. Empty bounds are open. */
export function holdsRange(region: KeyRange, { endKey, startKey }: KeyRange): boolean {
  const start = startKey.length === 0 ? transactionKeyStart : clusterKeyOf(startKey);
  const end = endKey.length === 0 ? transactionKeyEnd : clusterKeyOf(endKey);
  return (
    compareKeys(start, region.startKey) >= 0 && (region.endKey.length === 0 || compareKeys(end, region.endKey) <= 0)
  );
}

/** The key of the cluster under which a version of `clusterKey` lies. */
export function versionKeyOf(clusterKey: Uint8Array, timestamp: bigint): Uint8Array {
  const versioned = Buffer.allocUnsafe(clusterKey.length + timestampBytes);
  versioned.set(clusterKey);
  writeTimestamp(versioned, clusterKey.length, maxTimestamp - timestamp);
  return versioned;
}

/** The first key of the cluster after all versions of `clusterKey`. */
export function keyAfterVersions(clusterKey: Uint8Array): Uint8Array {
  return successorOf(versionKeyOf(clusterKey, 0n));
}

/** The first key of the cluster that stands for no transactional key any more. */
export const transactionKeyEnd: Uint8Array = Uint8Array.of(prefixByte + 1);
/** The first key of the cluster that may stand for a transactional key. */
export const transactionKeyStart: Uint8Array = Uint8Array.of(prefixByte);

/** The user's key that a key of the cluster, with or without a version, stands for; `undefined` when it stands for none. */
export function userKeyOf(clusterKey: Uint8Array): Uint8Array | undefined {
  const key = pooledUserKeyOf(clusterKey);
  return key && new Uint8Array(key);
}

/** As `userKeyOf`, in memory of Node's pool. That is quicker to make and to turn into text, but keeps the pool's block alive. */
export function pooledUserKeyOf(clusterKey: Uint8Array): Buffer | undefined {
  const length = transactionalKeyLength(clusterKey);
  if (length === 0) return undefined;
  const padding = fullGroup - (clusterKey[length - 1] as number);
  if (padding > groupBytes) return undefined;
  const size = ((length - 1) / markedGroupBytes) * groupBytes - padding;
  const key = Buffer.allocUnsafe(size);
  for (let at = 0; at < size; at += 1) key[at] = clusterKey[1 + at + (at >> 3)] as number;
  return key;
}

/** Whether a key of the cluster is a transactional key with a timestamp. */
export function isVersionKey(key: Uint8Array): boolean {
  const length = transactionalKeyLength(key);
  return length > 0 && key.length === length + timestampBytes;
}

/** The timestamp of a versioned key of the cluster. */
export function versionOf(versioned: Uint8Array): bigint {
  return maxTimestamp - readTimestamp(versioned, versioned.length - timestampBytes);
}

function encodeAt(key: Uint8Array, before: number, after: number): Buffer {
  const groups = Math.floor(key.length / groupBytes) + 1;
  const encoded = Buffer.allocUnsafe(before + groups * markedGroupBytes + after);
  let at = before;
  for (let from = 0; from <= key.length; from += groupBytes) {
    const size = Math.min(groupBytes, key.length - from);
    // Short groups copied by hand are quicker than a view and a call each.
    for (let index = 0; index < groupBytes; index += 1)
      encoded[at + index] = index < size ? (key[from + index] as number) : 0;
    encoded[at + groupBytes] = fullGroup - (groupBytes - size);
    at += markedGroupBytes;
  }
  return encoded;
}
