import { Socket } from 'node:net';
import { commandOpening } from '@flotilla/protocol';
import { expect, onTestFinished, test, vi } from 'vitest';
import { connect, type Database } from '../../src/index.ts';
import { closedAfterTest, startNode } from '../databases.ts';

const uses: readonly ((db: Database, key: string) => Promise<unknown>)[] = [
  (db, key) => db.put(key, 'raw'),
  (db, key) => db.collection('ships').put(key, 1),
  (db, key) => db.transaction(async (tx) => tx.put(key, 'text')),
  (db, key) => db.bytes.transaction(async (tx) => tx.put(key, 'bytes')),
  (db) => db.ping(),
];

test('raw keys, collections, transactions and coordination share the connections to a store', async () => {
  const node = await startNode();
  const write = vi.spyOn(Socket.prototype, 'write');
  onTestFinished(() => write.mockRestore());
  const db = closedAfterTest(await connect(node.addresses.scheduler));
  for (let round = 0; round < 8; round += 1) for (const use of uses) await use(db, `key ${round}`);
  // Every set of connections has one for commands, which its first bytes tell apart from those of the scheduler's client.
  const openings = write.mock.calls.filter(([bytes]) => Buffer.from(bytes).equals(commandOpening));
  // The store answers an opening with the same bytes.
  expect(openings.length / 2).toBe(1);
});
