// @ts-check
// The release check with two small parts, for the checkout in the working directory. A check does what the file `.orders/CHECK` says.
/** @import { Part } from '../src/release-check/part.ts' */
import { existsSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { releaseCheck } from '../src/release-check/command.mjs';

const program = fileURLToPath(new URL('small-checks.mjs', import.meta.url));

/** @type {(name: string, checksOf: (seed: number) => string[]) => Part} */
const part = (name, checksOf) => ({
  name,
  lacks: () => (existsSync(`.orders/lacks-${name}`) ? ['a hammer: buy one'] : []),
  checks: async (seed) => checksOf(seed),
  jobs: (checks) =>
    checks.length === 0
      ? []
      : [{ checks, args: [program, ...checks], lane: 'shared', repeat: (check) => `try ${check}` }],
});

const parts = [part('tests', () => ['first', 'second', 'third']), part('seeds', (seed) => [`storm ${seed}`])];
process.exitCode = await releaseCheck({ root: process.cwd(), build: ['--version'], parts }, process.argv.slice(2));
