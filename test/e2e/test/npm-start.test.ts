// `npm start` replaces the built files, so these tests run while no others do.
import { spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { findFreePorts, waitUntil } from '@flotilla/test-harness';
import { onTestFinished, test } from 'vitest';

const root = fileURLToPath(new URL('../../..', import.meta.url));

/** Whether `npm start` has nothing to install: what it would put in place of the packages, these tests run on. */
async function isSetUp(): Promise<boolean> {
  const lock = await readFile(join(root, 'package-lock.json'));
  const stamp = await readFile(join(root, 'node_modules', '.flotilla-lock'), 'utf8').catch(() => '');
  return stamp === createHash('sha256').update(lock).digest('hex');
}

test.each([
  ['npm start', ['npm', 'start', '--']],
  ['npx flotilla-node', ['npx', 'flotilla-node']],
] as const)('SIGTERM to `%s` ends the node', async (name, [command, ...args]) => {
  if (name === 'npm start' && !(await isSetUp())) {
    process.stderr.write('skipped: the packages are not those of the lock file; `npm run build` installs them\n');
    return;
  }
  const directory = await mkdtemp(join(tmpdir(), 'flotilla-e2e-'));
  const [listen, http, scheduler] = (await findFreePorts(3)).map((port) => `127.0.0.1:${port}`);
  const options = ['--data-dir', directory, '--listen', listen!, '--http', http!, '--scheduler-listen', scheduler!];
  // As from a shell: npm and nx, under which tests run, leave settings for what they start.
  const settings = Object.entries(process.env).filter(([name]) => !/^(npm_|NX_|FLOTILLA_|NODE_|VITEST)/.test(name));
  const npm = spawn(command, [...args, ...options], { cwd: root, env: Object.fromEntries(settings), stdio: 'ignore' });
  onTestFinished(async () => {
    npm.kill('SIGKILL');
    await rm(directory, { recursive: true, force: true });
  });
  const lives = async (): Promise<boolean> => {
    try {
      return (await fetch(`http://${http}/livez`)).ok;
    } catch {
      return false;
    }
  };
  await waitUntil('the node to live', lives, 110_000);
  npm.kill('SIGTERM');
  await waitUntil('the node to end', async () => !(await lives()), 30_000);
});
