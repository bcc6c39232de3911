import { ProcessUnderTest } from '@flotilla/test-harness';
import { expect, test } from 'vitest';
import { installedExample } from '../src/installed-example.ts';

test.each([
  ['sessions', 'logged in: ada\nafter 2000 ms without use: undefined\n'],
  ['job-queue', 'the former leader is refused: fenced\nload by first\nsail by second\nmoor by second\n'],
])('the example %s does what it says', async (name, said) => {
  const { code, errors, output } = await new ProcessUnderTest(name, [installedExample(name)]).ended;
  expect({ code, errors, output: output.toString() }).toEqual({ code: 0, errors: '', output: said });
});
