// @ts-check
// `npm test` with small tiers, for the checkout in the working directory.
import { testCommand } from '../src/tiers/command.mjs';
import { smallTier } from './small-parts.mjs';

process.exitCode = await testCommand(
  { root: process.cwd(), build: ['--version'], partOf: smallTier },
  process.argv.slice(2),
);
