// @ts-check
// One release check at a time runs in a checkout: a second would build under the first, and run the same checks.
import { mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Refusal } from '../checks/refusal.mjs';
import { listProcesses } from './processes.mjs';

/** @param {string} root */
function locksIn(root) {
  return join(root, '.reports', 'release-checks');
}

/**
 * Leaves a file with the id of this process, and then looks for those of others. A killed run leaves its file behind, and another program
 * may have its id by now.
 * @param {string} root
 * @throws {Refusal}
 */
export function lockCheckout(root) {
  const folder = locksIn(root);
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, String(process.pid)), '');
  process.once('exit', () => rmSync(join(folder, String(process.pid)), { force: true }));
  const others = readdirSync(folder).filter((name) => name !== String(process.pid));
  const running = listProcesses().filter(({ command }) => /release-check\S*\.mjs/.test(command));
  for (const name of others) {
    if (running.some(({ id }) => String(id) === name))
      throw new Refusal(`a release check runs in this checkout already, as process ${name}; --status shows its state`);
    rmSync(join(folder, name), { force: true });
  }
}
