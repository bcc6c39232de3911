import { expect, it } from 'vitest';
import { runIdleSuite } from '../src/idle/suite.ts';

it('measures every member of each program', { timeout: 600_000 }, async () => {
  const lines: string[] = [];
  await runIdleSuite((line) => lines.push(line), ['--rounds', '1', '--settle', '0', '--seconds', '3', '--json']);
  const { measurements, options } = JSON.parse(lines.join(''));
  expect(measurements).toHaveLength(3 * options.programs.length);
  for (const { anonymousBytes, residentBytes, wakeUpsPerSecond } of measurements) {
    expect(residentBytes).toBeGreaterThan(anonymousBytes);
    expect(wakeUpsPerSecond).toBeGreaterThan(1);
  }
});
