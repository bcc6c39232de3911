import { expect, onTestFinished, test } from 'vitest';
import { CommandBench } from '../run-command.ts';
import { openMemoryTransactions } from '../transaction/memory-transactions.ts';

test('get says where else a key is, and still finds nothing', async () => {
  const { client, close } = await openMemoryTransactions();
  onTestFinished(close);
  const bench = new CommandBench();
  bench.cluster.transactionClient = client;
  await client.collection('boats').put('caird', 1);
  await client.collection('ships').put('aurora', 1);
  await client.transaction(async (tx) => tx.put('caird', '1'));
  expect(await bench.run('get', 'nimrod')).toBe(1);
  expect(bench.terminal.errors).toBe('');
  expect(await bench.run('get', 'caird')).toBe(1);
  expect(bench.terminal.output).toBe('');
  expect(bench.terminal.errors).toBe(
    'collection boats has this key; --in reads it there\ntransactions have this key; `flotilla txn` reads it there\n',
  );
  bench.terminal.isErrorTty = true;
  expect(await bench.run('get', 'aurora', '--in', 'shipps')).toBe(1);
  expect(bench.terminal.errors).toContain('collection ships has this key');
});
