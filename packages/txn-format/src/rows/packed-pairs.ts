// The pairs of a pushdown scan lie in one piece of memory, which goes from the worker thread to the client without a look at any of them.
//
//   for each pair: key length (4), value length (4), commit timestamp (8), start timestamp (8), key, value
import type { kvrpcpb } from '@flotilla/protocol';
import { assert } from '@flotilla/runtime';

const headerBytes = 24;

/** The pairs in memory of their own, which can be moved to another thread. */
export function packPairs(pairs: readonly kvrpcpb.KvPair[]): Uint8Array<ArrayBuffer> {
  const size = pairs.reduce((sum, { key, value }) => sum + headerBytes + key.length + value.length, 0);
  const bytes = Buffer.allocUnsafeSlow(size);
  const numbers = new DataView(bytes.buffer);
  let at = 0;
  for (const { commitTs = 0n, key, startTs = 0n, value } of pairs) {
    numbers.setUint32(at, key.length);
    numbers.setUint32(at + 4, value.length);
    numbers.setBigUint64(at + 8, commitTs);
    numbers.setBigUint64(at + 16, startTs);
    bytes.set(key, at + headerBytes);
    bytes.set(value, at + headerBytes + key.length);
    at += headerBytes + key.length + value.length;
  }
  return bytes;
}

/** The inverse of `packPairs`. Keys and values are views of the bytes. */
export function unpackPairs({ buffer, byteOffset, length }: Uint8Array): kvrpcpb.KvPair[] {
  const pairs: kvrpcpb.KvPair[] = [];
  const numbers = new DataView(buffer, byteOffset, length);
  for (let at = 0; at < length;) {
    const keyAt = at + headerBytes;
    const valueAt = keyAt + numbers.getUint32(at);
    const end = valueAt + numbers.getUint32(at + 4);
    assert(end <= length, 'packed pairs are whole');
    pairs.push({
      error: undefined,
      key: Buffer.from(buffer, byteOffset + keyAt, valueAt - keyAt),
      value: Buffer.from(buffer, byteOffset + valueAt, end - valueAt),
      commitTs: numbers.getBigUint64(at + 8),
      startTs: numbers.getBigUint64(at + 16),
    });
    at = end;
  }
  return pairs;
}
