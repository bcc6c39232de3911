#!/usr/bin/env node
// CommonJS, which Node starts faster than a module.
require('@flotilla/runtime/startup/command-check.cjs');
require('./compile-cache.cjs');
try {
  require('../dist/bundle/main.cjs');
} catch (error) {
  if (error.code !== 'MODULE_NOT_FOUND') throw error;
  process.stderr.write('flotilla: not built yet; run `npm start` or `npm run build` in the checkout first\n');
  process.exitCode = 70;
}
require('@flotilla/runtime/startup/no-fast-api-calls.cjs');
