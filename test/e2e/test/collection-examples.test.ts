import { ProcessUnderTest } from '@flotilla/test-harness';
import { expect, test } from 'vitest';
import { installedExample } from '../src/installed-example.ts';

test('the example sessions does what it says', async () => {
  const { code, errors, output } = await new ProcessUnderTest('sessions', [installedExample('sessions')]).ended;
  const said = 'logged in: ada\nin the cart: rope\nafter its expiry: undefined\n';
  expect({ code, errors, output: output.toString() }).toEqual({ code: 0, errors: '', output: said });
});
