import { expect, it } from 'vitest';
import { runMachinesSuite } from '../src/machines/suite.ts';

it('measures the commands of a machine for each number of callers', async () => {
  const lines: string[] = [];
  await runMachinesSuite((line) => lines.push(line), ['--rounds', '1', '--seconds', '1']);
  expect(lines.filter((line) => /^\d+ callers?: .*Flotilla [1-9]\d*\/s/.test(line))).toHaveLength(3);
});
