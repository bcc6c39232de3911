import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { findFreeBase, ProcessUnderTest, waitUntil } from '@flotilla/test-harness';
import { expect, onTestFinished, test } from 'vitest';
// @ts-expect-error A module without types, as scripts use it, too.
import { browserPath, openBrowser } from '../../../apps/discovery/test/browser.mjs';
// @ts-expect-error A module without types, as scripts use it, too.
import { openConsolePage } from '../../../apps/storage-node/test/console/console-page.mjs';
import { programs } from '../src/programs.ts';

const limitMs = 120_000;

test.skipIf(browserPath === undefined)(
  'the playground page outlives its own node, and shows the cluster heal',
  async () => {
    const directory = await mkdtemp(join(tmpdir(), 'flotilla-playground-'));
    const base = await findFreeBase([0, 1, 10, 11, 20, 21, 30, 31]);
    const options = ['--data-dir', directory, '--base-port', String(base)];
    const playground = new ProcessUnderTest('flotilla playground', [programs.flotilla, 'playground', ...options]);
    onTestFinished(async () => {
      await playground.stop('SIGINT');
      await rm(directory, { recursive: true, force: true });
    }, limitMs);
    const browser = await openBrowser();
    onTestFinished(() => browser.close(), limitMs);
    await playground.heard(/Ctrl-C stops it all/);
    const { page, complaints } = await openConsolePage(browser, `http://127.0.0.1:${base + 31}`, 'playground', limitMs);
    // Three regions with a leader and two more voters each.
    await page.getByRole('cell', { name: 'voter' }).nth(5).waitFor();
    await waitUntil('three voting members of the scheduler', async () => {
      const args = [programs.flotilla, '--scheduler', `127.0.0.1:${base}`, 'scheduler', 'members', '--json'];
      const { members } = JSON.parse((await new ProcessUnderTest('flotilla', args).ended).output.toString());
      return members.filter(({ role }: { readonly role: string }) => role !== 'learner').length === 3;
    });
    await page.getByText(/^[1-9][\d,]* acknowledged$/).waitFor();
    expect(await complaints()).toEqual([]);
    await page.getByRole('region', { name: 'node-3' }).getByRole('button', { name: 'Pause' }).click();
    await page.waitForURL(`http://127.0.0.1:${base + 11}/#/playground`);
    await page.getByRole('cell', { name: 'missing' }).nth(2).waitFor();
    await page.getByText(/Store \d+ paused: /).waitFor();
    const countOf = async (what: string): Promise<number> => {
      return Number((await page.getByText(new RegExp(`^[\\d,]+ ${what}$`)).textContent()).replace(/\D/g, ''));
    };
    const acknowledged = await countOf('acknowledged');
    await waitUntil('later writes to be read back', async () => (await countOf('read back')) > acknowledged);
    expect(await countOf('lost')).toBe(0);
    await page.getByRole('button', { name: 'Resume' }).click();
    await page.getByRole('cell', { name: 'voter' }).nth(5).waitFor();
  },
  limitMs,
);
