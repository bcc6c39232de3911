import { collectionPrefix } from '@flotilla/region';
import { clusterKeyOf } from '@flotilla/transaction';
import { expect, test } from 'vitest';
import { keyRangeText } from '../src/key-range-text.ts';

test('a bound inside a collection is shown with its name', () => {
  const startKey = clusterKeyOf(Buffer.from('alice'));
  const endKey = clusterKeyOf(Buffer.concat([collectionPrefix('orders'), Buffer.from('1042')]));
  expect(keyRangeText({ startKey, endKey })).toBe('txn alice – orders/1042');
});
