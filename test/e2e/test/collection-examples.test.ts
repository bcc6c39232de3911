import { ProcessUnderTest } from '@flotilla/test-harness';
import { expect, test } from 'vitest';
import { installedExample } from '../src/installed-example.ts';

test.each([
  ['shop', 'eve is refused: duplicate\nrope is sold out\norder 1: rope\nmails waiting: 1\n'],
  ['sessions', 'logged in: ada\nin the cart: rope\nafter its expiry: undefined\n'],
  ['job-queue', 'load: done at attempt 1\nfailed: no wind\nsail: done at attempt 2\n'],
])('the example %s does what it says', async (name, said) => {
  const { code, errors, output } = await new ProcessUnderTest(name, [installedExample(name)]).ended;
  expect({ code, errors, output: output.toString() }).toEqual({ code: 0, errors: '', output: said });
});
