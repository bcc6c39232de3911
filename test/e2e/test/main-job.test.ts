import { ProcessCluster, ProcessUnderTest } from '@flotilla/test-harness';
import { connect } from 'flotilla';
import { expect, onTestFinished, test } from 'vitest';
import { programs } from '../src/programs.ts';

// Plain `npm test` runs this file alone of the end-to-end tests, and CI also runs it on other versions of Node.

test('three nodes serve a collection, a transaction and a watch, before and after their leader is killed', async () => {
  const cluster = await ProcessCluster.start({ programs, scheduler: 'inside' });
  onTestFinished(() => cluster.close());
  const db = await connect(cluster.schedulerAddress, { timeoutMs: 60_000 });
  onTestFinished(() => db.close());
  await db.ready({ replicas: 3 });
  const accounts = db.collection<number>('accounts');
  const transfer = (amount: number) =>
    db.transaction(async (tx) => {
      const [from = 0, to = 0] = await tx.in(accounts).getMany(['from', 'to']);
      tx.in(accounts).put('from', from - amount);
      tx.in(accounts).put('to', to + amount);
    });

  const watch = accounts.watch()[Symbol.asyncIterator]();
  const nextChanges = async (count: number): Promise<string[]> => {
    const changes: string[] = [];
    while (changes.length < count) {
      const { value: change } = await watch.next();
      changes.push(change.type === 'put' ? `${change.key}=${change.value}` : change.type);
    }
    return changes;
  };
  expect(await nextChanges(1)).toEqual(['current']);
  await accounts.put('from', 100);
  await transfer(30);
  expect(await nextChanges(3)).toEqual(['from=100', 'from=70', 'to=30']);

  // Regions may have different leaders, so each node is killed in turn. The scheduler's leader is among them.
  for (const node of [0, 1, 2]) {
    await cluster.kill(node);
    await transfer(10);
    if (node === 2) break;
    cluster.spawn(node);
    await cluster.awaitReady(node);
  }

  expect(await accounts.getMany(['from', 'to'])).toEqual([40, 60]);
  expect(await nextChanges(6)).toEqual(['from=60', 'to=40', 'from=50', 'to=50', 'from=40', 'to=60']);
  const command = [programs.flotilla, '--scheduler', cluster.schedulerAddress, 'get', '--in', 'accounts', 'to'];
  const { code, output } = await new ProcessUnderTest('flotilla', command).ended;
  expect({ code, output: output.toString().trim() }).toEqual({ code: 0, output: '60' });
});
