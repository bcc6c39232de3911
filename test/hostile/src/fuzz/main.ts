import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { readCommandLine } from '../command-line.ts';
import { fuzz } from './fuzz.ts';
import { targetNames } from './target.ts';

const usage = `usage: npm run fuzz -- [--minutes N] [--seed S] [parser ...]

Gives changed inputs to the parsers, one parser after the other. The last line is "N passed, M failed".

  --minutes N   the time for all parsers together (1)
  --seed S      draws the inputs (the commit's seed, which is printed)
  parser        ${targetNames.join(', ')} (all)
`;

const { chosen, numbers } = readCommandLine(
  usage,
  { minutes: 1, seed: Number(process.env['FLOTILLA_COMMIT_SEED'] ?? 1) },
  targetNames,
);
const seed = Math.ceil(numbers.seed);
process.stdout.write(`seed ${seed}\n`);
let failed = 0;
for (const name of chosen) {
  const seconds = (numbers.minutes * 60) / chosen.length;
  const { find, inputs, outcomes } = await fuzz({ name, seed, inputs: 2 ** 31 - 1, seconds });
  process.stdout.write(`${name.padEnd(12)}${inputs.toLocaleString('en-US').padStart(12)} inputs`);
  if (find === undefined) process.stdout.write(`, ${outcomes} different outcomes\n`);
  else {
    failed += 1;
    const path = join('.reports', `fuzz-${name}-${seed}.bin`);
    mkdirSync('.reports', { recursive: true });
    writeFileSync(path, find.input);
    process.stdout.write(`, the last of which failed and is kept in ${path}:\n${find.error.stack?.slice(0, 1_500)}\n`);
  }
}
process.stdout.write(`${chosen.length - failed} passed, ${failed} failed\n`);
process.exitCode = failed === 0 ? 0 : 1;
