#!/usr/bin/env node
import '@flotilla/runtime/startup/command-check.cjs';
import '@flotilla/runtime/startup/no-fast-api-calls.cjs';
import { existsSync } from 'node:fs';

const main = new URL('../dist/main.bundle.js', import.meta.url);
if (existsSync(main)) {
  await import(main.href);
} else {
  process.stderr.write('flotilla-discovery: not built yet; run `npm start` or `npm run build` in the checkout first\n');
  process.exitCode = 70;
}
