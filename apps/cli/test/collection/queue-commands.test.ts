import { expect, onTestFinished, test } from 'vitest';
import { CommandBench } from '../run-command.ts';
import { openMemoryTransactions } from '../transaction/memory-transactions.ts';

test('commands count, add, list, retry and remove the jobs that programs see', async () => {
  const { client, close } = await openMemoryTransactions();
  onTestFinished(close);
  const bench = new CommandBench();
  bench.cluster.transactionClient = client;
  const run = async (line: string, code = 0): Promise<string> => {
    bench.clear();
    expect(await bench.run('queue', ...line.split(' ')), bench.terminal.errors).toBe(code);
    return bench.terminal.output + bench.terminal.errors;
  };
  expect(await run('list')).toBe('there are no queues\n');
  expect(await run('add mails {"to":"ada"} --id welcome')).toBe('welcome\n');
  await run('add mails 2 --id later --delay-ms 60000');
  expect(await run('add mails ada', 65)).toContain('no JSON');
  const tried = new Promise((resolve) => {
    const worker = client.queue('mails').work(() => Promise.reject(new Error('no such mailbox')), {
      attempts: 1,
      onError: (_error, job) => resolve(worker.close().then(() => job?.value)),
    });
  });
  expect(await tried).toEqual({ to: 'ada' });
  expect(await run('list')).toMatch(/mails\W+0\W+1\W+0\W+1\W/);
  expect(await run('failed mails')).toMatch(/welcome\W+1\W+\d{4}-.*Z\W+no such mailbox/);
  expect(JSON.parse(await run('failed mails --json'))).toMatchObject({ id: 'welcome', value: '{"to":"ada"}' });
  for (const line of ['failed mials', 'list mials']) expect(await run(line, 1)).toContain('no queue "mials"');
  expect(await run('retry mails welcome')).toBe('');
  expect(await run('retry mails welcome', 1)).toContain('no failed job "welcome"');
  await run('remove mails later');
  expect(JSON.parse(await run('list mails --json'))).toEqual({
    queues: [{ name: 'mails', waiting: 1, delayed: 0, active: 0, failed: 0 }],
  });
  await client.collection('queue:broken', { values: 'text' }).put('count/sum', 'no record');
  expect(await run('list', 69)).toMatch(/mails\W+1\W.*queue "broken" was not read/s);
});
