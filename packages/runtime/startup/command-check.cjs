// The check of Node.js for a command, which prints the reason without a stack and exits with the code of a wrong configuration.
const { reason } = require('./node-check.cjs');

if (reason !== undefined) {
  require('node:fs').writeSync(2, `${reason}\n`);
  process.exit(78);
}
