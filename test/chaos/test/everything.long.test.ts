import { fileURLToPath } from 'node:url';
import { ProcessUnderTest } from '@flotilla/test-harness';
import { expect, onTestFinished, test } from 'vitest';

const program = fileURLToPath(new URL('../dist/main.js', import.meta.url));

// Together these seeds have every feature, each kind of wrong clock, both blockades, and killed nodes.
test.for([
  { stage: 'memory', from: 1, seeds: 4 },
  { stage: 'disk', from: 17, seeds: 3 },
  { stage: 'cluster', from: 9, seeds: 1 },
  { stage: 'cluster', from: 17, seeds: 1 },
])('$seeds seeds of everything from $from on hold on $stage', { timeout: 900_000 }, async (plan, { skip }) => {
  const { from, seeds, stage } = plan;
  skip(stage === 'cluster' && process.platform === 'win32', 'stopping a node needs POSIX signals');
  const options = ['--on', stage, '--from', `${from}`, '--seeds', `${seeds}`, '--seconds', '2'];
  const run = new ProcessUnderTest('chaos', [program, 'everything', ...options]);
  onTestFinished(() => void run.stop('SIGTERM'));
  const { code, errors, output } = await run.ended;
  expect(`${output}${errors}`).toContain(`\n${seeds} passed, 0 failed`);
  expect(code).toBe(0);
});
