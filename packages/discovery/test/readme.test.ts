import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { join } from './readme-example.ts';
import { startNode } from './running-node.ts';

/** A busy machine takes its time. */
const patience = { timeout: 20_000 };

const read = (path: string): string => readFileSync(new URL(path, import.meta.url), 'utf8');

it('shows in the manual exactly the code that runs here', () => {
  const example = read('./readme-example.ts').replaceAll('@flotilla/', 'flotilla/');
  expect(read('../../flotilla/docs/discovery.md')).toContain(`\`\`\`ts\n${example}\`\`\``);
});

it('does what the manual says', async () => {
  const { address } = await startNode();
  const seen: (readonly string[])[] = [];
  const { registry, following, next } = await join([address], (addresses) => seen.push(addresses));
  expect(next?.address).toBe('10.0.0.5:9000');
  await expect.poll(() => seen, patience).toEqual([['10.0.0.5:9000']]);
  await registry.close();
  await following;
});
