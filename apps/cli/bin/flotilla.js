#!/usr/bin/env node
// CommonJS, which Node starts faster than a module.
try {
  require('../dist/bundle/loader.cjs').load('./main.cjs');
} catch (error) {
  if (error.code !== 'MODULE_NOT_FOUND') throw error;
  process.stderr.write('flotilla: not built yet; run `npm start` or `npm run build` in the checkout first\n');
  process.exitCode = 70;
}
