import { expect, it } from 'vitest';
import { runCollectionsSuite } from '../src/collections/suite.ts';

it('measures rates, watchers and a sweep', { timeout: 600_000 }, async () => {
  const lines: string[] = [];
  await runCollectionsSuite((line) => lines.push(line), ['--rounds', '1', '--seconds', '1', '--expiring', '500']);
  expect(lines.filter((line) => /: [1-9]\d*\/s is \d+\.\d\d × /.test(line))).toHaveLength(10);
  expect(lines.slice(-3)).toEqual([
    expect.stringMatching(/over 16 regions: p99 [\d.]+ ms$/),
    expect.stringMatching(/^500 keys that expire together: swept in [\d.]+ s, longest get \d+ ms$/),
    expect.stringMatching(/^p99 of those gets: \d+ ms/),
  ]);
});
