import { transactionalKeyLength } from '@flotilla/region';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { clusterKeyOf, compareAsClusterKey, userKeyOf, versionKeyOf, versionOf } from '../src/key-encoding.ts';
import { maxTimestamp } from '../src/timestamp.ts';

const keys = fc
  .array(fc.constantFrom(0, 1, 0x74, 0xfe, 0xff), { maxLength: 20 })
  .map((bytes) => Uint8Array.from(bytes));
const timestamps = fc.bigInt({ min: 0n, max: maxTimestamp });

test('a key comes back from the cluster with its version', async () => {
  await fc.assert(
    fc.property(keys, timestamps, (key, timestamp) => {
      const clusterKey = clusterKeyOf(key);
      const versioned = versionKeyOf(clusterKey, timestamp);
      expect(userKeyOf(clusterKey)).toEqual(key);
      expect(userKeyOf(versioned)).toEqual(key);
      expect(transactionalKeyLength(versioned)).toBe(clusterKey.length);
      expect(versionOf(versioned)).toBe(timestamp);
    }),
    { seed: 1 },
  );
});

test('versions lie in the order of their keys, and of one key newest first', async () => {
  await fc.assert(
    fc.property(keys, timestamps, keys, timestamps, (left, leftAt, right, rightAt) => {
      const order = Buffer.compare(left, right) || (leftAt > rightAt ? -1 : Number(leftAt < rightAt));
      const place = (key: Uint8Array, at: bigint) => versionKeyOf(clusterKeyOf(key), at);
      expect(Buffer.compare(place(left, leftAt), place(right, rightAt))).toBe(order);
    }),
    { seed: 1 },
  );
});

test('a key compares with any bound of a region as its key of the cluster does', async () => {
  await fc.assert(
    fc.property(keys, keys, fc.nat(30), keys, (key, other, length, ending) => {
      const own = clusterKeyOf(key);
      const cut = own.subarray(0, length);
      for (const bound of [other, clusterKeyOf(other), own, cut, Buffer.concat([cut, ending])])
        expect(compareAsClusterKey(key, bound)).toBe(Buffer.compare(own, bound));
    }),
    { seed: 1, numRuns: 1_000 },
  );
});

test('bytes that stand for no transactional key are told apart', () => {
  for (const bytes of ['', 't', 'r12345678\xff', 't1234567', 't12345678\xff1234']) {
    expect(transactionalKeyLength(Buffer.from(bytes, 'latin1'))).toBe(0);
    expect(userKeyOf(Buffer.from(bytes, 'latin1'))).toBeUndefined();
  }
});
