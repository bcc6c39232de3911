// @ts-check
// The release check with small parts, for the checkout in the working directory.
import { releaseCheck } from '../src/release-check/command.mjs';
import { releaseParts } from './small-parts.mjs';

process.exitCode = await releaseCheck(
  { root: process.cwd(), build: ['--version'], parts: releaseParts },
  process.argv.slice(2),
);
