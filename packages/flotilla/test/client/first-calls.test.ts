import { expect, test } from 'vitest';
import { connect } from '../../src/index.ts';
import { closedAfterTest, collect, startNode } from '../databases.ts';

test('writes that are under way over frames are answered when later calls change to gRPC', async () => {
  const db = closedAfterTest(await connect((await startNode()).addresses.scheduler));
  await db.ready();
  const keys = Array.from({ length: 100 }, (_, at) => `key/${100 + at}`);
  // A signal keeps each write out of the batches of the others.
  await Promise.all(keys.map((key) => db.put(key, key, { signal: new AbortController().signal })));
  expect(await collect(db.scan())).toEqual(keys.map((key) => ({ key, value: key })));
});
