import { spawn } from 'node:child_process';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { findFreeBase, waitUntil } from '@flotilla/test-harness';
import { expect, onTestFinished, test } from 'vitest';
import { consoleSteps } from '../src/console-example.ts';
import { installedPackage } from '../src/installed-package.ts';
import { programs } from '../src/programs.ts';

/** Commands that a reader repeats until the cluster has come so far. */
const looks = /^flotilla (status|store list|scheduler members)$/;
const endMark = '<end of command>\n';

/** A bash in an empty directory, with the installed commands in its path. */
async function openShell(): Promise<(command: string) => Promise<string>> {
  const directory = await mkdtemp(join(tmpdir(), 'flotilla-page-'));
  for (const [name, program] of Object.entries({ flotilla: programs.flotilla, 'flotilla-node': programs.node }))
    await writeFile(join(directory, name), `#!/bin/sh\nexec '${process.execPath}' '${program}' "$@"\n`, {
      mode: 0o755,
    });
  const env = { PATH: `${directory}${delimiter}${process.env['PATH']}`, FLOTILLA_TIMEOUT_MS: '90000' };
  const shell = spawn('bash', [], { cwd: directory, env, detached: true, stdio: ['pipe', 'pipe', 'ignore'] });
  onTestFinished(async () => {
    process.kill(-shell.pid!, 'SIGKILL');
    await rm(directory, { recursive: true, force: true, maxRetries: 5 });
  });
  let output = '';
  shell.stdout.setEncoding('utf8').on('data', (text: string) => {
    output += text;
  });
  return async (command) => {
    output = '';
    shell.stdin.write(`{ ${command}\n} </dev/null 2>&1; printf '${endMark}'\n`);
    await waitUntil(`the end of: ${command}`, () => output.endsWith(endMark), 180_000);
    return output.slice(0, -endMark.length).trim();
  };
}

function patternOf(output: string): RegExp {
  const parts = output.trim().split(/\s*\.\.\.\s*/);
  return new RegExp(`^${parts.map((part) => part.replace(/[.*+?^${}()|[\]\\]/g, '\\$&')).join('[\\s\\S]*')}$`);
}

test.skipIf(process.platform === 'win32').for(['getting-started.md', 'recovery.md'])(
  'the commands of %s print what it shows',
  { timeout: 600_000 },
  async (name) => {
    const base = await findFreeBase([10, 11, 20, 21, 30, 31]);
    const page = (await readFile(join(installedPackage().directory, 'node_modules/flotilla/docs', name), 'utf8'))
      .replace(/:74(\d\d)/g, (_, offset) => `:${base + Number(offset)}`)
      .replace(/:74\$\{1\}(\d)/g, (_, offset) => `:$((${base} + 10 * $1 + ${offset}))`);
    const run = await openShell();
    const status = async () => JSON.parse(await run('flotilla status --json'));
    const steps = consoleSteps(page);
    expect(steps.length).toBeGreaterThan(5);
    for (const { command, output } of steps) {
      const pattern = patternOf(output);
      if (command.startsWith('stop 2 3') || command.startsWith('flotilla scheduler set'))
        await waitUntil('a status without warnings', async () => (await status()).problems.length === 0, 180_000);
      const leaving = /ID-OF-NODE-(\d)/.exec(command);
      const isLeaving = ({ address }: { address: string }) => address.endsWith(`:${base + 10 * Number(leaving?.[1])}`);
      const typed =
        leaving === null ? command : command.replace(leaving[0], (await status()).stores.find(isLeaving).id);
      if (looks.test(command)) await expect.poll(() => run(typed), { timeout: 120_000 }).toMatch(pattern);
      else expect(await run(typed), typed).toMatch(pattern);
    }
  },
);
