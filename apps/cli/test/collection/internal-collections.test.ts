import { mkdtempDisposable, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { indexCatalogKey, indexRowsPrefix } from '@flotilla/region';
import { unfinishedRestoresName } from '@flotilla/transaction';
import { expect, onTestFinished, test } from 'vitest';
import { CommandBench } from '../run-command.ts';
import { openMemoryTransactions } from '../transaction/memory-transactions.ts';

async function openBench() {
  const { client, close } = await openMemoryTransactions();
  const folder = await mkdtempDisposable(join(tmpdir(), 'flotilla-internal-'));
  onTestFinished(close);
  onTestFinished(() => folder.remove());
  const bench = new CommandBench();
  bench.cluster.transactionClient = client;
  const run = async (line: string, code: number): Promise<string> => {
    bench.clear();
    expect(await bench.run(...line.split(' ')), `${line}: ${bench.terminal.errors}`).toBe(code);
    return bench.terminal.output + bench.terminal.errors;
  };
  const fileOf = async (name: string, text: string): Promise<string> => {
    await writeFile(join(folder.path, name), text);
    return join(folder.path, name);
  };
  return { client, run, fileOf };
}

test("no command changes a queue's records, and each names the right way", async () => {
  const { client, run, fileOf } = await openBench();
  await client.queue('mails').add(1, { id: 'welcome' });
  const records = () => Array.fromAsync(client.collection('queue:mails', { values: 'bytes' }).scan());
  const before = await records();
  for (const line of [
    'put --in queue:mails --force id/welcome {}',
    'delete --in queue:mails id/welcome',
    'delete --in queue:mails --prefix due/',
    'delete --in queue:mails --all',
    `txn --in queue:mails ${await fileOf('delete.txt', 'delete id/welcome\n')}`,
    `load --in queue:mails ${await fileOf('jobs.ndjson', '{"key":"a","value":"1"}\n')}`,
    'collection import queue:mails --from transactions',
    'index create sizes --in queue:mails --on bytes --unique',
    'restore saved.backup --in queue:mails --merge',
    'restore saved.backup --in orders --as queue:mails --replace',
  ]) {
    expect(await run(line, 64)).toContain('flotilla queue remove mails ID');
  }
  expect(await records()).toEqual(before);
  // A restore of the whole queue gets as far as its source.
  expect(await run('restore saved.backup --in queue:mails --replace', 64)).toContain('saved.backup');
  expect(await run(`txn --in queue:mails ${await fileOf('get.txt', 'get id/welcome\n')}`, 0)).toMatch(
    /^id\/welcome\t./,
  );
  expect(await run(`delete --in ${unfinishedRestoresName} orders`, 64)).toContain('flotilla restore');
});

test('a transaction of the command reaches neither the catalog nor the rows of an index', async () => {
  const { client, run, fileOf } = await openBench();
  await client.collection('crew').put('wild', { ship: 'Endurance' });
  await client.collection('crew').createIndex('aboard', { on: 'ship' });
  for (const key of [indexCatalogKey('crew'), indexRowsPrefix('crew')]) {
    const file = await fileOf('delete.txt', `delete ${Buffer.from(key).toString('hex')}\n`);
    expect(await run(`txn --hex ${file}`, 65)).toContain('reserved for collections');
  }
  expect(await client.collection('crew').indexes()).toHaveLength(1);
});
