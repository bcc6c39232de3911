import { collectionPrefix, fenceKey, reservedEnd } from '@flotilla/region';
import { clusterKeyOf, encodeTuple } from '@flotilla/transaction';
import { expect, test } from 'vitest';
import { labelOfRange, labelWithoutCollections } from '../src/cluster/key-label.ts';

const entry = (name: string, key: string | Uint8Array) => {
  return clusterKeyOf(Buffer.concat([collectionPrefix(name), Buffer.from(key)]));
};
const plain = (key: string) => clusterKeyOf(Buffer.from(key));
const open = new Uint8Array(0);

test.each([
  [entry('orders', '10'), entry('users', 'ada'), 'collections: orders/10 – users/ada', 'collections'],
  [entry('scores', encodeTuple('key', ['eu', 7])), open, 'collections: from scores/["eu", 7]', 'collections'],
  [clusterKeyOf(fenceKey('nightly')), open, 'collections: from the fence of nightly', 'collections'],
  [
    Buffer.from('rship'),
    entry('orders', Uint8Array.of(0xff)),
    'raw keys: from ship; transactions: all; collections: up to orders/0xff',
    'raw keys: from ship; transactions: all; collections',
  ],
  [plain('a'), open, 'transactions: from a; collections: all', 'transactions: from a; collections'],
  [plain('a'), plain('b'), 'transactions: a – b', 'transactions: a – b'],
  [clusterKeyOf(reservedEnd), open, 'transactions: from 0xfffe464c54c011ed', 'transactions: from 0xfffe464c54c011ed'],
  [open, Buffer.from('m'), "the cluster's own records", "the cluster's own records"],
  [
    Buffer.from('rship'),
    open,
    'raw keys: from ship; transactions: all; collections: all',
    'raw keys: from ship; transactions: all; collections',
  ],
  [Buffer.from('r'), open, 'all keys', 'all keys'],
  [Buffer.from('ra'), Buffer.from('rb'), 'a – b', 'a – b'],
])('names a range, %#', (startKey, endKey, label, hidden) => {
  expect(labelOfRange({ startKey, endKey })).toBe(label);
  expect(labelWithoutCollections(label)).toBe(hidden);
});
