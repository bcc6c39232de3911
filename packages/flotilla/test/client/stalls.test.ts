import { expect, test } from 'vitest';
import { open } from '../../src/index.ts';
import { closedAfterTest, temporaryDirectory } from '../databases.ts';

test('a database without a network tells the outcome of a write whose time ends while the disk works', async () => {
  const db = closedAfterTest(await open(await temporaryDirectory()));
  const ships = db.collection('ships');
  await Promise.all([db.put('warm', ''), ships.put('warm', 0)]);
  const giveUp = new AbortController();
  const writes = [
    db.put('Fram', 'x', { timeoutMs: 20 }),
    ships.put('Fram', 1, { timeoutMs: 20 }),
    db.put('Maud', 'x', { signal: giveUp.signal }),
  ];
  const outcomes = writes.map((write) =>
    write.then(
      () => true,
      ({ code }) => (code === 'outcomeUnknown' ? code : false),
    ),
  );
  await new Promise(setImmediate);
  giveUp.abort();
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 100);
  const told = await Promise.all(outcomes);
  const stored = await Promise.all([db.get('Fram'), ships.get('Fram'), db.get('Maud')]);
  expect(told).toEqual(stored.map((value) => value !== undefined));
});

test("the calls of coordination have the database's timeout", async () => {
  const db = closedAfterTest(await open(':memory:', { timeoutMs: 30 }));
  const put = db.coordinator.backend.put({ key: Buffer.from('key'), value: Buffer.from('') });
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 40);
  await expect(put).rejects.toThrow('within 30 ms');
});
