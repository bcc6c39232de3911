import { expect, it } from 'vitest';
import { runPathSuite } from '../src/path/suite.ts';

it('counts the modules of a put and not bundles, and more for each layer', { timeout: 120_000 }, async () => {
  const lines: string[] = [];
  await runPathSuite((line) => lines.push(line));
  const [raw = 0, collection = 0, indexed = 0] = lines.slice(2).map((line) => Number(line.split('|')[2]));
  expect(raw).toBeGreaterThan(50);
  expect(collection).toBeGreaterThan(raw);
  expect(indexed).toBeGreaterThan(collection);
});
