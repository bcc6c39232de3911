import { collectionPrefix, indexRowsPrefix } from '@flotilla/region';
import { clusterKeyOf } from '@flotilla/txn-format';
import { expect, test } from 'vitest';
import { spanOfRequest } from '../src/request-span.ts';

const entry = (name: string, key: string) => Buffer.concat([collectionPrefix(name), Buffer.from(key)]);
const order = entry('orders', '7');
const user = entry('users', 'ada');
const job = entry('queue:mail', 'due/1');
const row = Buffer.concat([indexRowsPrefix('users'), Buffer.from('ada@example.org')]);
const keys = [user, row, job, order];

test.each([
  ['an entry goes with the other entries', user, [order, user]],
  ['a row of an index stands alone', row, [row, row]],
  ['a job stands for its whole queue', job, [collectionPrefix('queue:mail'), collectionPrefix('queue:mail')]],
])('%s', (_, drawn, span) => {
  expect(spanOfRequest(keys, drawn)).toEqual(span.map(clusterKeyOf));
});
