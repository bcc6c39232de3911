import { kvrpcpb } from '@flotilla/protocol';
import { collectionPrefix, indexRowsPrefix } from '@flotilla/region';
import { clusterKeyOf } from '@flotilla/txn-format';
import { expect, test } from 'vitest';
import { notePrewrite, spanOfRequest } from '../src/request-span.ts';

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

test.each([
  ['a write and a read spans both', [kvrpcpb.Mutation.create({ key: user })], [[order, user]]],
  ['a read and no write has nothing to keep together', [], []],
])('a prewrite with %s', (_, mutations, expected) => {
  const spans: unknown[] = [];
  notePrewrite(
    { noteRequest() {}, noteCommit: (_extent, _keyCount, spanOf) => spans.push(spanOf()) },
    kvrpcpb.PrewriteRequest.create({ mutations, reads: { keys: [order], ranges: [] } }),
  );
  expect(spans).toEqual(expected.map((span) => span.map(clusterKeyOf)));
});
