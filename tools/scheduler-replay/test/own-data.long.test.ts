import { relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { findCases } from '../src/find-cases.ts';
import { replay } from '../src/replay.ts';

const folder = fileURLToPath(new URL('../../../packages/scheduler/testdata', import.meta.url));
const cases = await findCases([folder]);

test.each(cases.map((found) => ({ name: relative(folder, found.path), ...found })))(
  '$name comes out as expected',
  async ({ type, content }) => {
    expect(await replay(type, content)).toBeUndefined();
  },
  60_000,
);

test('a case that expects something else fails with both', async () => {
  const stores = [{ id: 1, leaderCount: 9 }, { id: 2 }];
  const regions = [{ id: 1, peers: [1, 2] }];
  const steps = [{ run: 'balance-leader', expect: 'none' }];
  const content = { kind: 'balance-leader', name: 'x', options: { tolerantSizeRatio: 1 }, stores, regions, steps };
  expect(await replay('case', content)).toEqual({
    step: 0,
    message: expect.stringMatching(/^expected none, found .*"does":"transfer-leader","from":1,"to":2/),
  });
});
