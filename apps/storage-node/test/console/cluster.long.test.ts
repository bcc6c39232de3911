import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Glance, Playground, PlaygroundOrder, Traffic } from '@flotilla/console';
import type { Page } from 'playwright-core';
import { beforeAll, describe, expect, test } from 'vitest';
import type { Regions } from '../../../../packages/console/src/api/regions.ts';
import { findFreeBase } from '../../../../packages/test-harness/src/processes/free-ports.ts';
import { ProcessUnderTest } from '../../../../packages/test-harness/src/processes/process-under-test.ts';
import { hasNoBrowser, limitMs, type SampleClients, until, useBrowser } from './console-fixture.ts';
// @ts-expect-error A module without types, as scripts use it, too.
import { connectSample } from './sample-cluster.mjs';

const command = fileURLToPath(new URL('../../../cli/bin/flotilla.js', import.meta.url));
const numbers = [1, 2, 3];

describe.skipIf(hasNoBrowser)('what the console says about a playground of three nodes', () => {
  const fixture = useBrowser();
  let base: number;
  const addressOf = (number: number): string => `127.0.0.1:${base + 10 * number}`;
  const urlOf = (number: number): string => `http://127.0.0.1:${base + 10 * number + 1}`;
  const read = async <Answer>(number: number, path: string): Promise<Answer> => {
    return (await (await fetch(`${urlOf(number)}/api/${path}`)).json()) as Answer;
  };
  const isWhole = async (): Promise<boolean> => (await read<Glance>(1, 'glance')).tolerance?.tolerates === 1;
  const headlineOf = (page: Page) => page.getByRole('region', { name: 'Health' }).getByRole('status');

  async function flotilla(...args: readonly string[]): Promise<string> {
    const { errors, output } = await new ProcessUnderTest('flotilla', [command, '--scheduler', addressOf(1), ...args])
      .ended;
    return `${output}${errors}`;
  }

  async function order(from: number, action: PlaygroundOrder['action'], number: number): Promise<void> {
    const headers = { 'content-type': 'application/json', 'x-flotilla-console': '1' };
    const body = JSON.stringify({ node: `node-${number}`, action });
    expect((await fetch(`${urlOf(from)}/api/playground`, { method: 'POST', headers, body })).status).toBe(200);
  }

  async function withClients(use: (clients: SampleClients) => Promise<void>): Promise<void> {
    const clients = await connectSample({ scheduler: addressOf(1) });
    await use(clients).finally(() => clients.close());
  }

  beforeAll(async () => {
    const directory = await mkdtemp(join(tmpdir(), 'flotilla-playground-'));
    base = await findFreeBase([0, 1, 10, 11, 20, 21, 30, 31]);
    const options = ['--data-dir', directory, '--base-port', String(base)];
    const playground = new ProcessUnderTest('flotilla playground', [command, 'playground', ...options]);
    await playground.heard(/Ctrl-C stops it all/);
    await until(isWhole);
    return async () => {
      await playground.stop('SIGINT');
      await rm(directory, { recursive: true, force: true });
    };
  }, limitMs);

  test(
    'the traffic has each write of a program once',
    async () => {
      await withClients(async ({ client, db }) => {
        const carts = db.collection<{ owner: string }>('carts', { indexes: { byOwner: { on: 'owner' } } });
        for (let round = 0; round < 20; round += 1) {
          await carts.put('hot-cart', { owner: `owner ${round}` });
          await db.transaction(async (transaction) => transaction.put(Buffer.from('counter'), Buffer.from(`${round}`)));
          await client.put(Buffer.from('e'), Buffer.from('raw'));
        }
      });
      const endMs = Date.now();
      let writes = 0;
      await until(async () => {
        const { atMs, intervalSeconds, writesPerSecond } = await read<Traffic>(1, 'traffic');
        writes = writesPerSecond.reduce((sum: number, rate) => sum + (rate ?? 0) * intervalSeconds, 0);
        return (atMs.at(-1) ?? 0) > endMs + 1_000 * intervalSeconds;
      });
      // A sample's rate is taken over its own interval, which a late timer makes longer.
      expect(writes).toBeGreaterThan(45);
      expect(writes).toBeLessThan(75);
    },
    limitMs,
  );

  test(
    'Regions finds the region of a key of any kind, and keeps its view in the address',
    async () => {
      await withClients(async ({ client, db }) => {
        await db
          .collection<{ owner: string }>('carts', { indexes: { byOwner: { on: 'owner' } } })
          .put('hot-cart', { owner: 'ada' });
        await db.collection('orders', { keys: 'tuple' }).put(['acme', 7], { total: 1 });
        await db.queue('mails').add('hello');
        await client.put(Buffer.from('e'), Buffer.from('raw'));
      });
      const rows = async () => (await read<Regions>(1, 'regions')).rows;
      const raw = (await rows()).find(({ keys }) => keys.includes('all keys'));
      // Collections lie behind all raw keys, and so in the last region.
      await flotilla('region', 'split', String(raw?.id), 'b', 'g', 'z', '--wait');
      await until(async () => (await rows()).some(({ keys }) => keys.startsWith('raw keys: from z;')));
      const page = await fixture.openAt(urlOf(1), 'regions');
      const searchBox = page.getByRole('searchbox', { name: 'Search' });
      for (const [text, what, label] of [
        ['hot-cart', 'the key hot-cart of carts', /from z/],
        ['orders/["acme", 7]', 'the key ["acme", 7] of orders', /from z/],
        ['carts/hot-cart', 'the key hot-cart of carts', /from z/],
        ['orders/acme', 'keys of orders that begin with ["acme"]', /from z/],
        ['["acme", 7]', 'the key ["acme", 7] of orders', /from z/],
        ['mails', 'the queue mails', /from z/],
        ['orders/[', 'the collection orders', /from z/],
        ['d', 'raw keys that begin with d', /b – g/],
        ['e', 'the raw key e', /b – g/],
      ] as const) {
        await searchBox.fill(text);
        await page.getByText(`holds ${what}.`).waitFor();
        expect(await page.getByRole('rowheader').allTextContents()).toEqual([expect.stringMatching(label)]);
      }
      await page.getByRole('radio', { name: 'reads' }).check({ force: true });
      await page.getByRole('rowheader').getByRole('link').click();
      await page.reload();
      await page.getByRole('heading', { name: /^Region \d+$/ }).waitFor();
      await page.getByRole('img', { name: /Heat map of reads/ }).waitFor();
      expect(await searchBox.inputValue()).toBe('e');
      await page.getByRole('link', { name: 'Close' }).click();
      await page.getByText('holds the raw key e.').waitFor();
    },
    limitMs,
  );

  test(
    "the death of the scheduler's leader shows on Regions, and its own page is no longer green",
    async () => {
      await until(isWhole);
      const { members } = JSON.parse(await flotilla('scheduler', 'members', '--json')) as {
        readonly members: readonly { readonly address: string; readonly role: string }[];
      };
      const leader =
        numbers.find((number) =>
          members.some(({ address, role }) => role === 'leader' && address === addressOf(number)),
        ) ?? 0;
      const other = (leader % 3) + 1;
      const own = await fixture.openAt(urlOf(leader), '');
      await headlineOf(own).getByText('The cluster is well').waitFor();
      const regions = await fixture.openAt(urlOf(other), 'regions');
      const { rows } = await read<Regions>(other, 'regions');
      await order(other, 'kill', leader);
      await headlineOf(own).getByText('The state of the cluster is not known').waitFor();
      await regions
        .getByRole('cell', { name: 'missing' })
        .nth(rows.length - 1)
        .waitFor();
      await regions.getByRole('rowheader').first().getByRole('link').click();
      await regions.getByText(/store \d+ \(missing\)/).waitFor();
      await order(other, 'start', leader);
      await headlineOf(own).getByText('The cluster is well').waitFor();
    },
    limitMs,
  );

  test(
    'a node that is cut off says so, gives up no store, and survives a double click on Reconnect',
    async () => {
      await until(isWhole);
      const page = await fixture.openAt(urlOf(3), '');
      await headlineOf(page).getByText('The cluster is well').waitFor();
      await order(1, 'cutOff', 3);
      await headlineOf(page).getByText('This node reaches no majority, and may be the one that is cut off').waitFor();
      await page.getByText('Look from another node first').waitFor();
      expect(await page.locator('main').textContent()).not.toMatch(/flotilla recover|store remove|cannot be read/);
      const silence = page.getByText(/^silent for/).first();
      const before = await silence.textContent();
      await until(async () => (await silence.textContent()) !== before);
      for (const name of ['Regions', 'Coordination']) {
        await page.getByRole('link', { name, exact: true }).click();
        await page.getByRole('heading', { name, level: 1 }).waitFor();
        await page.getByText('may be the one that is cut off. A store that this page misses may be healthy.').waitFor();
      }
      await page.getByRole('link', { name: 'At a glance' }).click();

      const playground = await fixture.openAt(urlOf(1), 'playground');
      const { id } = (await read<Glance>(1, 'glance')).stores.find(({ address }) => address === addressOf(3)) ?? {};
      const card = playground.getByRole('region', { name: `Store ${id},` });
      const reconnect = card.getByRole('button', { name: 'Reconnect' });
      await reconnect.scrollIntoViewIfNeeded();
      const { x = 0, y = 0 } = (await reconnect.boundingBox()) ?? {};
      await playground.mouse.click(x + 10, y + 10);
      await playground.getByText(`Store ${id} was reconnected.`).waitFor();
      await card.getByText('running').waitFor();
      await card.and(playground.locator(':focus')).waitFor();
      await playground.mouse.click(x + 10, y + 10);
      await headlineOf(page).getByText('The cluster is well').waitFor();
      const { nodes, workload } = await read<Playground>(1, 'playground');
      expect(nodes.map(({ state }) => state)).toEqual(['running', 'running', 'running']);
      expect(workload?.events.flatMap((event) => event.order?.action ?? [])).not.toContain('kill');
    },
    limitMs,
  );

  test(
    'flotilla status at a node without a majority advises a look from another',
    async () => {
      await order(1, 'kill', 2);
      await order(1, 'kill', 3);
      const said = await flotilla('status');
      expect(said).toMatch(/no majority from here.*may be cut off.*another node first/s);
      expect(said).not.toMatch(/flotilla recover|store remove/);
    },
    limitMs,
  );

  test(
    'the last node names the missing ones after its restart, and its page starts them',
    async () => {
      for (const { name, state } of (await read<Playground>(1, 'playground')).nodes.slice(1)) {
        if (state !== 'killed') await order(1, 'kill', Number(name.at(-1)));
      }
      const page = await fixture.openAt(urlOf(1), 'playground');
      const cardOf = (number: number) => page.getByRole('region', { name: new RegExp(`node-${number}$`) });
      await cardOf(1).getByRole('button', { name: 'Restart' }).click();
      const waiting = page.getByText('waits for a majority of its cluster').filter({ hasText: addressOf(2) });
      await waiting
        .filter({ hasText: addressOf(3) })
        .first()
        .waitFor();
      await page.reload();
      await cardOf(2).getByRole('button', { name: 'Start', exact: true }).click();
      await page
        .getByText(/^Store \d+ .*(silent|not answer)/)
        .first()
        .waitFor();
    },
    limitMs,
  );
});
