import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { findFreeBase, waitUntil } from '@flotilla/test-harness';
import { expect, test } from 'vitest';
import { consoleSteps } from '../src/console-example.ts';
import { installedPackage } from '../src/installed-package.ts';
import { openShell, patternOf } from '../src/page-shell.ts';

/** Commands that a reader repeats until the cluster has come so far. */
const looks = /^flotilla (status|store list|scheduler members)$/;

test.skipIf(process.platform === 'win32').for(['getting-started.md', 'recovery.md'])(
  'the commands of %s print what it shows',
  { timeout: 600_000 },
  async (name) => {
    const base = await findFreeBase([10, 11, 20, 21, 30, 31]);
    const page = (await readFile(join(installedPackage().directory, 'node_modules/flotilla/docs', name), 'utf8'))
      .replace(/:74(\d\d)/g, (_, offset) => `:${base + Number(offset)}`)
      .replace(/:74\$\{1\}(\d)/g, (_, offset) => `:$((${base} + 10 * $1 + ${offset}))`);
    const shell = await openShell();
    const run = async (command: string) => (await shell(command)).output;
    const status = async () => JSON.parse(await run('flotilla status --json'));
    // A single store is well too, before the others have joined it.
    const isWhole = () => status().then(({ problems, stores }) => stores.length >= 3 && problems.length === 0);
    const steps = consoleSteps(page);
    expect(steps.length).toBeGreaterThan(5);
    for (const { command, output } of steps) {
      const pattern = patternOf(output);
      if (command.startsWith('stop 2 3') || command.startsWith('flotilla scheduler set'))
        await waitUntil('three stores without warnings', isWhole, 180_000);
      const leaving = /ID-OF-NODE-(\d)/.exec(command);
      const isLeaving = ({ address }: { address: string }) => address.endsWith(`:${base + 10 * Number(leaving?.[1])}`);
      const typed =
        leaving === null ? command : command.replace(leaving[0], (await status()).stores.find(isLeaving).id);
      if (looks.test(command)) await expect.poll(() => run(typed), { timeout: 120_000 }).toMatch(pattern);
      else {
        const printed = await run(typed);
        const logs = pattern.test(printed) ? '' : await run('tail -n 15 *.log');
        expect(printed, `${typed}\n${logs}`).toMatch(pattern);
      }
    }
  },
);
