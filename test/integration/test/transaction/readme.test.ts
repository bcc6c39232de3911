import { readFileSync } from 'node:fs';
import { TestCluster } from '@flotilla/test-harness';
import { expect, test } from 'vitest';
import { sell } from './readme-example.ts';

const read = (path: string): string => readFileSync(new URL(path, import.meta.url), 'utf8');

test('the README shows exactly the code that runs here', () => {
  const readme = read('../../../../packages/transaction/README.md');
  const example = read('./readme-example.ts').replaceAll('@flotilla/', 'flotilla/');
  expect(readme).toContain(`\`\`\`ts\n${example}\`\`\``);
});

test('of two tickets two are sold', async () => {
  await using cluster = await TestCluster.start(3);
  const db = cluster.createTransactionClient('office');
  await cluster.run(db.transaction(async (tx) => tx.put('tickets', '2')));
  const plan = cluster.transactionClientOptions('buyer');
  const sales = ['Ada', 'Grace', 'Barbara'].map((buyer) => sell(plan, buyer).catch((error: Error) => error.message));
  const left = await cluster.run(Promise.all(sales));
  expect(left.map(String).sort()).toEqual(['0', '1', 'sold out']);
});
