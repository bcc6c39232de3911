import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { findFreePorts, ProcessUnderTest } from '@flotilla/test-harness';
import { expect, onTestFinished, test } from 'vitest';
// @ts-expect-error A module without types, as scripts use it, too.
import { browserPath, openBrowser } from '../../../apps/discovery/test/browser.mjs';
import { installedExample } from '../src/installed-example.ts';

test.skipIf(browserPath === undefined)(
  'a browser gets every order while each process of the board is killed in turn',
  async () => {
    const cwd = await mkdtemp(join(tmpdir(), 'flotilla-board-'));
    const ports = await findFreePorts(6);
    const pages = ports.slice(3);
    const start = (at: number) =>
      new ProcessUnderTest(
        `board ${at}`,
        [installedExample('order-board'), `${at}`, `${ports.slice(0, 3)}`, `${pages}`],
        { cwd },
      );
    const boards = [0, 1, 2].map(start);
    const browser = await openBrowser();
    onTestFinished(async () => {
      await Promise.all([browser.close(), ...boards.map((board) => board.stop('SIGKILL'))]);
      await rm(cwd, { recursive: true, force: true });
    });
    await Promise.all(boards.map((board) => board.heard(/ready/)));
    const page = await browser.newPage();
    await page.goto(`http://127.0.0.1:${pages[0]}/`);
    const orders: string[] = [];
    const order = async (at: number): Promise<void> => {
      const body = `order ${orders.length}`;
      expect((await fetch(`http://127.0.0.1:${pages[at]}/${orders.length}`, { method: 'PUT', body })).status).toBe(200);
      orders.push(body);
    };
    for (const at of [0, 1, 2]) {
      await order(at);
      await boards[at]?.stop('SIGKILL');
      for (const step of [1, 2, 1]) await order((at + step) % 3);
      await page.getByText(orders.at(-1), { exact: true }).waitFor();
      expect(await page.getByRole('listitem').allTextContents()).toEqual(orders);
      boards[at] = start(at);
      await boards[at]?.heard(/ready/);
    }
  },
);
