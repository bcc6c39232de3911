import { takeBackStep } from '@flotilla/transaction';
import { expect, onTestFinished, test } from 'vitest';
import { CommandBench } from '../run-command.ts';
import { openMemoryTransactions } from '../transaction/memory-transactions.ts';

test('the command that the error names takes an unfinished step back, and no other', async () => {
  const { client, close } = await openMemoryTransactions();
  onTestFinished(close);
  const bench = new CommandBench();
  bench.cluster.transactionClient = client;
  const run = (line: string) => bench.run(...line.split(' '));
  const earlier = () => client.migrate({ 1: () => {} }, { name: 'shop' });
  const namedCommand = () => earlier().then(String, (error: Error) => /`flotilla (.*)`/.exec(error.message)?.[1] ?? '');
  const steps = { 1: () => {}, 2: () => Promise.reject(new Error('no')) };
  await expect(client.migrate(steps, { name: 'shop' })).rejects.toThrow('no');
  expect([await run('migration take-back 2'), await run('migration take-back 1 --name shop')]).toEqual([65, 65]);
  await expect(takeBackStep(client, 2, { name: 'shpo' })).rejects.toThrow(/no migration with the name .shpo. has run/);
  expect(await run(await namedCommand())).toBe(0);
  expect(await earlier()).toEqual({ version: 1, ran: [] });

  const killed = { done: [1], begun: { step: 2, lease: { id: 'gone', ms: 10_000 } } };
  await client.collection('migrations:shop').put('state', killed);
  expect(await run('migration take-back 2 --name shop')).toBe(73);
  expect(await run(await namedCommand())).toBe(0);
  expect(await earlier()).toEqual({ version: 1, ran: [] });
});
