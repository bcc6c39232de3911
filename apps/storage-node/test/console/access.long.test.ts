// Who sees and changes what: a read-only console, and users with certificates and roles.
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import type { Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { findFreePorts } from '../../../../packages/test-harness/src/processes/free-ports.ts';
import { hasNoBrowser, limitMs, until, useBrowser, useConsole } from './console-fixture.ts';
import { failNextJob } from './sample-jobs.ts';

const binOf = (path: string) => fileURLToPath(new URL(`../../../${path}`, import.meta.url));
const changeButtons = (page: Page) =>
  page.getByRole('button', { name: /^(Retry|Remove|Abort|New|Add|Save|Delete|Go back)/ });

/** Sends a change as the page would; resolves with the status and the error. */
function postFrom(page: Page, path: string, body: object): Promise<string> {
  const init = {
    method: 'POST',
    headers: { 'content-type': 'application/json', 'x-flotilla-console': '1' },
    body: JSON.stringify(body),
  };
  return page.evaluate(
    async (asked) => {
      const response = await fetch(asked.path, asked.init);
      return `${response.status} ${await response.text()}`;
    },
    { path, init },
  );
}

describe.skipIf(hasNoBrowser)('a read-only console', () => {
  const fixture = useConsole({ stores: 1, optionsOfNode: () => ({ console: 'read-only' }) });

  test('shows jobs, transactions and entries, and neither offers nor takes a change', async () => {
    const { db } = fixture.sample;
    const [queue, orders] = [db.queue('mails'), db.collection('orders')];
    await queue.add(1, { id: 'welcome' });
    await failNextJob(queue);
    await orders.put('a', { ship: 'Fram' });
    const tx = await db.begin();
    await tx.in(orders).getForUpdate('stuck');
    const page = await fixture.open('');
    for (const [path, text] of [
      ['queues/queue=mails&job=welcome', 'Value (1 B)'],
      ['transactions', 'orders/stuck'],
      ['data/in:orders:', 'Fram'],
    ] as const) {
      await page.goto(`${fixture.cluster.urls[0]}/#/${path}`);
      await page.getByText(text).first().waitFor();
      expect(await changeButtons(page).allTextContents()).toEqual([]);
    }
    for (const path of ['queues/retry', 'queues/remove', 'transactions/abort', 'data/delete', 'config/rollback']) {
      expect(await postFrom(page, `api/${path}`, { queue: 'mails', id: 'welcome' })).toMatch(/^403 .*read-only/);
    }
    expect(await queue.counts()).toMatchObject({ failed: 1 });
    await tx.commit();
  });
});

describe.skipIf(hasNoBrowser)('a console with certificates', () => {
  const fixture = useBrowser();
  let directory: string;
  let rpc: string;
  let url: string;
  let stop: (() => Promise<void>) | undefined;

  /** Runs the command as root. */
  const flotilla = async (line: string): Promise<string> => {
    const env = { ...process.env, FLOTILLA_CERTS: join(directory, 'certs'), FLOTILLA_SCHEDULER: rpc };
    const args = [binOf('cli/bin/flotilla.js'), ...line.split(' ')];
    return (await promisify(execFile)(process.execPath, args, { cwd: directory, env })).stdout;
  };

  beforeAll(async () => {
    directory = await mkdtemp(join(tmpdir(), 'flotilla-console-roles-'));
    const [rpcPort, httpPort] = await findFreePorts(2);
    [rpc, url] = [`127.0.0.1:${rpcPort}`, `https://127.0.0.1:${httpPort}`];
    for (const line of ['cert init', 'cert node --host 127.0.0.1', 'cert client alice --to alice'])
      await flotilla(line);
    const options = `--data-dir data --certs certs --listen ${rpc} --http 127.0.0.1:${httpPort} --log-level error`;
    const node = spawn(process.execPath, [binOf('storage-node/bin/flotilla-node.js'), ...options.split(' ')], {
      cwd: directory,
      stdio: ['ignore', 'ignore', 'inherit'],
    });
    const exit = once(node, 'exit');
    stop = async () => {
      node.kill();
      await exit;
      await rm(directory, { recursive: true, force: true });
    };
    await until(async () => (await flotilla('queue add mails 1 --id welcome')) !== '');
  }, limitMs);
  afterAll(() => stop?.(), limitMs);

  test("shows and offers what a user's roles allow, and follows a change of the roles", async () => {
    for (const line of [
      'role add support',
      'role grant support monitor',
      'user add alice --no-password',
      'user grant alice support',
    ]) {
      await flotilla(line);
    }
    const [certPath, keyPath] = [join(directory, 'alice/alice.crt'), join(directory, 'alice/alice.key')];
    const page = await fixture.openAt(url, 'queues/queue=mails&job=welcome', {
      clientCertificates: [{ origin: url, certPath, keyPath }],
      ignoreHTTPSErrors: true,
    });
    await page.getByRole('row', { name: /^mails\D+1/ }).waitFor();
    await page.getByText(/^Could not load the jobs\..*alice.* may not read/).waitFor();
    expect(await page.getByRole('link', { name: 'welcome' }).count()).toBe(0);

    await flotilla('role grant support read collection queue:mails');
    await page.getByText('Value (1 B)').waitFor();
    expect(await changeButtons(page).allTextContents()).toEqual([]);
    expect(await postFrom(page, 'api/queues/remove', { queue: 'mails', id: 'welcome' })).toMatch(/^403 /);

    await flotilla('role grant support write collection queue:mails');
    await page.getByRole('button', { name: 'Remove …' }).click();
    await page.getByRole('button', { name: 'Remove it' }).click();
    await page.getByText('The job was removed.').waitFor();
    expect(await flotilla('queue jobs mails')).toContain('no jobs');

    for (const name of ['Regions', 'Coordination']) {
      await page.getByRole('link', { name, exact: true }).click();
      await page
        .getByText(/^Could not load .*alice/)
        .first()
        .waitFor();
    }
  });
});
