import { FramedStoreChannels } from '@flotilla/client';
import type { Glance } from '@flotilla/console';
import { flotillapb } from '@flotilla/protocol';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { hasNoBrowser, limitMs, type SampleClients, type SampleCluster, until, useConsole } from './console-fixture.ts';
import { startReverseProxy } from './reverse-proxy.ts';
// @ts-expect-error A module without types, as scripts use it, too.
import { startSampleCoordination, startSampleTraffic } from './sample-cluster.mjs';

describe.skipIf(hasNoBrowser)('the console in a real browser', () => {
  const fixture = useConsole();
  const { open } = fixture;
  let cluster: SampleCluster;
  let sample: SampleClients;
  const ends: (() => Promise<void>)[] = [];

  beforeAll(async () => {
    ({ cluster, sample } = fixture);
    const coordination = await startSampleCoordination(sample);
    ends.push(coordination.stop, startSampleTraffic(sample.client, 50));
  }, limitMs);
  afterAll(async () => {
    for (const end of ends) await end();
  }, limitMs);

  async function glance(url: string): Promise<Glance> {
    return (await (await fetch(`${url}/api/glance`)).json()) as Glance;
  }

  /** The store of the node that is killed, while it is there. */
  async function thirdStoreId(): Promise<number> {
    return (await glance(cluster.urls[2] as string)).stores.find(({ isHere }) => isHere)?.id ?? 0;
  }

  /** Kills the third node for as long as `look` takes, and waits until its store is there again. */
  async function withoutThirdNode(look: () => Promise<void>): Promise<void> {
    const id = await thirdStoreId();
    const isSeenAs = (state: string) => async (): Promise<boolean> => {
      return (await glance(cluster.urls[0])).stores.some((store) => store.id === id && store.state === state);
    };
    cluster.children[3]?.kill('SIGKILL');
    await until(isSeenAs('silent'));
    await look();
    cluster.startNode(3);
    await until(isSeenAs('up'));
  }

  test(
    'says that the cluster is well, that a store is silent, and that it is back',
    async () => {
      const page = await open('');
      await page.getByText('The cluster is well').waitFor();
      await page.getByRole('heading', { name: 'Requests' }).waitFor();
      expect(await page.getByRole('rowheader').count()).toBe(3);
      await page
        .getByRole('cell', { name: /\d+\.\d+\.\d+$/ })
        .nth(2)
        .waitFor();
      const id = await thirdStoreId();
      // A replica that has no vote yet would be no loss.
      await until(async () => {
        const { rows } = (await (await fetch(`${cluster.urls[0]}/api/regions`)).json()) as {
          rows: { replicas: object }[];
        };
        return rows.some(
          ({ replicas }) => Object.values(replicas).filter((state) => /leader|voter/.test(state)).length === 3,
        );
      });
      await withoutThirdNode(async () => {
        for (const [path, text] of [
          ['regions', 'Regions on stores'],
          ['why', 'balance-region'],
          ['top', 'did not answer, so its calls are missing'],
          ['top', '(raw keys)'],
          ['coordination', 'mailer-7'],
        ] as const) {
          await page.goto(`${cluster.urls[0]}/#/${path}`);
          await page.getByText(text).first().waitFor();
        }
        await page.getByRole('link', { name: 'At a glance' }).click();
        await page.getByText(new RegExp(`^Store ${id} at .* does not answer`)).waitFor();
        await page.getByText(/^Start its node again/).waitFor();
        await page.getByText(/^One more lost store/).waitFor();
        await page
          .getByText(new RegExp(`^Tolerates no loss: .*store ${id} does not answer.* Must stay up: store`))
          .waitFor();
      });
      await page.getByText('The cluster is well').waitFor();
      await page.getByRole('rowheader', { name: new RegExp(`^${id} up`) }).waitFor();
    },
    limitMs,
  );

  test(
    'shows the regions, how busy they are, and why one is where it is',
    async () => {
      const page = await open('regions');
      await page.getByRole('img', { name: /Heat map of writes/ }).focus();
      await page.keyboard.press('ArrowDown');
      await page.keyboard.press('Enter');
      await page.getByRole('heading', { name: /^Region \d+$/ }).waitFor();
      await page.getByText('balance-region').waitFor();
      await page.getByRole('searchbox', { name: 'Search' }).fill('coordination');
      await page.getByRole('status').getByText('1 region').waitFor();
      expect(await page.getByRole('rowheader', { name: /coordination/ }).count()).toBe(1);
      await page.getByRole('searchbox', { name: 'Search' }).fill('zebra');
      await page
        .getByRole('rowheader', { name: /from |all keys/ })
        .getByRole('link')
        .click();
      await page.getByRole('button', { name: 'Skip to the content' }).press('Enter');
      await page.locator('main:focus').getByRole('heading', { name: 'Regions', exact: true }).waitFor();
    },
    limitMs,
  );

  test(
    'tells what another setting would move, and changes nothing',
    async () => {
      const page = await open('why');
      await page.getByRole('heading', { name: 'balance-region' }).waitFor();
      const began = Date.parse((await page.locator('.operators time').first().getAttribute('datetime')) ?? '');
      expect(began).toBeGreaterThan(performance.timeOrigin);
      await page.getByRole('combobox', { name: 'Setting' }).selectOption('maxReplicas');
      await page.getByRole('textbox', { name: 'Value' }).fill('1');
      await page.getByRole('button', { name: 'Show what it would move' }).click();
      await page.getByText(/changes? would begin/).waitFor();
      await page.getByText('Now 3, by default 3.').waitFor();
    },
    limitMs,
  );

  test(
    'shows locks with those who wait, and sets configuration back',
    async () => {
      const page = await open('coordination');
      await page.getByRole('row', { name: /nightly-report .*report-1.*report-2.*report-3/ }).waitFor();
      await page.getByRole('row', { name: /primary .*mailer-7/ }).waitFor();
      await page.getByRole('row', { name: /search .*unhealthy/ }).waitFor();
      await page.getByRole('link', { name: 'shop/limits' }).click();
      await page.getByRole('button', { name: 'Go back to this …' }).click();
      await page.getByRole('button', { name: 'Set it back' }).click();
      await page.getByText(/rollback to version/).waitFor();
    },
    limitMs,
  );

  test(
    'shows the counts of queues as they change, and so do the metrics',
    async () => {
      const page = await open('queues');
      await page.getByText('There are no queues').waitFor();
      await sample.db.queue('mails').addMany([{ value: 1 }, { value: 2 }, { value: 3, delayMs: 3_600_000 }]);
      await page.getByRole('row', { name: /^mails\D+2\D+1\D+0\D+0$/ }).waitFor();
      await until(async () => {
        const metrics = await (await fetch(`${cluster.urls[0]}/metrics`)).text();
        const age = /^flotilla_queue_oldest_waiting_seconds\{queue="mails"\} (.*)/m.exec(metrics)?.[1];
        return metrics.includes('flotilla_queue_jobs{queue="mails",state="waiting"} 2\n') && Number(age) > 0;
      });
      await sample.db.collection('queue:mails').clear();
      const long = 'x'.repeat(122);
      await sample.db.queue(long).add(1);
      await page.getByRole('rowheader', { name: long }).waitFor();
      const table = page.locator('.scroll');
      expect(
        await table.evaluate((box: { scrollWidth: number; clientWidth: number }) => box.scrollWidth - box.clientWidth),
      ).toBe(0);
      await sample.db.collection(`queue:${long}`).clear();
    },
    limitMs,
  );

  test(
    'shows a failed job and a schedule as text whatever they hold, and retries the job after it has asked',
    async () => {
      const hostile = '<img src=x> 100% a&b/#c';
      const queue = sample.db.queue('reports');
      await queue.add(hostile, { id: hostile });
      await new Promise((resolve) => {
        const fail = () => Promise.reject(new Error('not sent', { cause: new RangeError(hostile) }));
        const worker = queue.work(fail, { attempts: 1, onError: () => resolve(worker.close()) });
      });
      await queue.schedule('nightly', { cron: '0 3 * * *' }, hostile);
      const page = await open('');
      await page.getByRole('link', { name: '1 job in the queue reports' }).click();
      await page.getByRole('link', { name: hostile }).waitFor();
      await page.goto(`${cluster.urls[0]}/#/queues`);
      await page.getByRole('link', { name: 'reports', exact: true }).click();
      await page.getByRole('row', { name: /^nightly 0 3 / }).waitFor();
      await page.getByRole('link', { name: hostile }).click();
      await page.getByText(`RangeError: ${hostile}`, { exact: true }).waitFor();
      await page.getByRole('button', { name: 'Retry …' }).click();
      expect(await page.locator('main img').count()).toBe(0);
      await page.getByRole('button', { name: 'Retry it' }).click();
      await page.getByRole('cell', { name: 'waiting', exact: true }).waitFor();
      await sample.db.collection('queue:reports').clear();
    },
    limitMs,
  );

  test(
    'shows keys and values as text whatever they hold, and changes them after it has asked',
    async () => {
      const hostile = '<img src=x onerror="document.title=1">';
      const page = await open('data');
      await page.getByRole('button', { name: 'New key' }).click();
      await page.getByRole('textbox', { name: 'Key' }).fill(hostile);
      await page.getByRole('textbox', { name: 'Value' }).fill(hostile);
      await page.getByRole('button', { name: 'Save …' }).click();
      await page.getByRole('button', { name: 'Write it' }).click();
      await page.getByText('The key was written.').waitFor();
      await page.getByRole('searchbox').fill('<img');
      await page.getByRole('link', { name: hostile }).click();
      await page.getByRole('button', { name: 'Delete …' }).click();
      expect(await page.locator('main img').count()).toBe(0);
      await page.getByRole('button', { name: 'Delete it' }).click();
      await page.getByText('The key was deleted.').waitFor();
      await page.getByText('There are no such keys.').waitFor();
      await withoutThirdNode(async () => {
        await page.getByRole('searchbox').fill('cart/');
        await page
          .getByRole('link', { name: /^cart\/\d+$/ })
          .first()
          .waitFor();
      });
    },
    limitMs,
  );

  test(
    'opens a value in view, and does not change it by showing it in other formats',
    async () => {
      const value = Buffer.from('{"2":1.0,\r\n"1":2}');
      await sample.client.put(Buffer.from('!exact'), value);
      const page = await open('data');
      await page.getByRole('link', { name: '!exact' }).click();
      await page.locator('.editor:focus').waitFor();
      await page.getByRole('radio', { name: 'Text' }).check();
      await page.getByRole('radio', { name: 'Hex' }).check();
      expect(await page.getByRole('textbox', { name: 'Value' }).inputValue()).toBe(value.toString('hex'));
      await page.getByRole('button', { name: 'Close' }).click();
      await page.locator('a:focus', { hasText: '!exact' }).waitFor();
    },
    limitMs,
  );

  test(
    'leads from a missing raw key to its collection, and changes keys there',
    async () => {
      const name = 'a:b/<c> 100%';
      const orders = sample.db.collection(name);
      const version = await orders.put('1042', 'Endurance', { ttlMs: 86_400_000 });
      const expiresAt = (await orders.getEntry('1042'))?.expiresAt;
      const page = await open('data');
      const save = async (value: string): Promise<void> => {
        await page.getByRole('textbox', { name: 'Value' }).fill(value);
        await page.getByRole('button', { name: 'Save …' }).click();
        await page.getByRole('button', { name: 'Write it' }).click();
        // The row can come before the dialog closes, and `fill` types nothing into a field behind a dialog.
        await page.getByRole('dialog').waitFor({ state: 'detached' });
        await page.getByRole('cell', { name: value }).waitFor();
      };
      await page.getByRole('searchbox').fill('1042');
      await page.getByRole('status').getByRole('link', { name }).click();
      await page.locator('.editor').getByText(version).waitFor();
      await page.getByRole('button', { name: 'New key' }).waitFor();
      await save('"Aurora"');
      expect(await orders.getEntry('1042')).toMatchObject({ value: 'Aurora', expiresAt });

      await page.getByRole('textbox', { name: 'Name of a collection' }).fill('scores');
      await page.getByRole('button', { name: 'Open' }).click();
      await page.getByText('There are no such keys.').waitFor();
      await page.getByRole('button', { name: 'New key' }).click();
      await page.locator('.editor').getByRole('combobox', { name: /^as/ }).selectOption('tuple');
      await page.getByRole('textbox', { name: 'Key' }).fill('["eu",7]');
      await save('4711');
      expect(await sample.db.collection('scores', { keys: 'tuple' }).get(['eu', 7])).toBe(4711);
      await page.getByRole('link', { name: '["eu", 7]' }).click();
      await page.locator('.editor:focus').waitFor();
    },
    limitMs,
  );

  test(
    'shows documents in columns, filters, counts and turns them, and changes a field or a whole value',
    async () => {
      const hostile = '<img src=x>';
      const posts = sample.db.collection('posts', { keys: 'tuple', values: 'structured' });
      const post = (seq: number) => ({ seq, at: new Date(seq), likes: 1n, [hostile]: hostile });
      await posts.batch(Array.from({ length: 120 }, (_, seq) => ({ type: 'put', key: ['eu', seq], value: post(seq) })));
      await posts.put(['us', 1], post(1));
      const page = await open('data/in:posts:');
      const press = (name: string) => page.getByRole('button', { name, exact: true }).click();
      await page.getByText('100 of 121 entries').waitFor();
      await page.getByRole('columnheader', { name: hostile }).waitFor();
      // Upwards, downwards, and by the keys again.
      for (const [row, key] of [
        [3, '["us", 1]'],
        [1, '["eu", 119]'],
        [3, '["eu", 2]'],
      ] as const) {
        await press('seq');
        await page.locator(`.entries tbody tr:nth-child(${row}) th`).getByText(key, { exact: true }).waitFor();
        await page.getByText('100 of 121 entries').waitFor();
      }
      await page.getByText('Columns').click();
      await page.getByRole('checkbox', { name: 'seq' }).uncheck();
      await page.getByRole('columnheader', { name: 'seq' }).waitFor({ state: 'detached' });
      await page.getByRole('searchbox', { name: 'Keys that begin with' }).fill('["eu"]');
      await page.getByRole('combobox', { name: 'Order' }).selectOption('descending');
      await page.getByText('100 of 120 entries').waitFor();
      await posts.put(['eu', 120], ['\u202eno object']);
      await page.getByRole('searchbox', { name: 'Where' }).fill('seq>many');
      await press('Filter');
      await page.getByText('is stored as a number').waitFor();
      await press('Clear');
      await page.locator('td[colspan]:not([colspan="1"])').getByText('\\u202eno object').waitFor();
      await posts.delete(['eu', 120]);
      await page.getByRole('searchbox', { name: 'Where' }).fill('at<1970-01-01T00:00:00.003Z and likes>0');
      await press('Filter');
      await page.getByText('3 entries').waitFor();
      expect(await page.locator('.entries tbody th').allTextContents()).toEqual([2, 1, 0].map((n) => `["eu", ${n}]`));

      await press('1970-01-01T00:00:00.002Z');
      await page.getByRole('textbox', { name: 'Field' }).fill('2024-02-30');
      await posts.put(['eu', 2], { ...post(2), likes: 2n });
      await press('Write the field');
      await page.getByText('expected a day of the calendar').waitFor();
      await page.getByLabel('UTC').fill('2024-05-01T12:30');
      await press('Write the field');
      await page.getByText('2 entries').waitFor();
      expect(await posts.get(['eu', 2])).toEqual({ ...post(2), at: new Date('2024-05-01T12:30Z'), likes: 2n });

      await page.getByRole('link', { name: '["eu", 1]' }).click();
      const value = page.getByRole('textbox', { name: 'Value' });
      await value.fill((await value.inputValue()).replace('1n', '7n'));
      await press('Save …');
      await press('Write it');
      await page.getByRole('cell', { name: '7n' }).waitFor();
      expect(await posts.get(['eu', 1])).toEqual({ ...post(1), likes: 7n });

      await press('New key');
      await page.locator('.editor').getByRole('combobox', { name: /^as/ }).selectOption('text');
      await page.getByRole('textbox', { name: 'Key' }).fill('stray');
      await value.fill('{ seq: 0 }');
      await press('Save …');
      await page.getByText("the collection's keys are tuples").waitFor();
      expect(await posts.count()).toBe(121);
      await press('Write it anyway …');
      await press('Write it anyway');
      await page.locator('.editor').waitFor({ state: 'detached' });
      expect(await sample.db.collection('posts', { values: 'structured' }).get('stray')).toEqual({ seq: 0 });
      expect(await page.locator('main img').count()).toBe(0);
    },
    limitMs,
  );

  test(
    'lists the indexes of a collection, and looks up by one',
    async () => {
      const crew = sample.db.collection('crew');
      await crew.put('wild', { ship: 'Endurance', age: 41 });
      await crew.put('wisting', { ship: 'Fram', age: 39 });
      await crew.createIndex('aboard', { on: ['ship', 'age'], unique: true });
      const page = await open('data/in:crew:');
      await page.getByText('Indexes: aboard on ship, age (unique)').waitFor();
      await page.getByRole('link', { name: 'wild' }).waitFor();
      await page.getByRole('combobox', { name: 'Look up by' }).selectOption('aboard');
      await page.getByRole('searchbox', { name: 'ship' }).fill('Fram');
      await page.getByRole('searchbox', { name: 'age' }).fill('39');
      await page.getByRole('link', { name: 'wild' }).waitFor({ state: 'detached' });
      await page.getByRole('link', { name: 'wisting' }).waitFor();

      // Without raw keys, the entrance leads to a collection. The sample's traffic keeps writing some.
      let rawReads = 0;
      await page.route(/api\/data(\?prefix=)?$/, (route: { fulfill(answer: object): Promise<void> }) => {
        rawReads += 1;
        return route.fulfill({ json: { pairs: [], hasMore: false, isEditable: true } });
      });
      await page.evaluate("location.hash = '#/data'");
      await page.waitForURL(/#\/data\/in:/);
      expect(rawReads).toBe(1);
    },
    limitMs,
  );

  test(
    'says that its node hangs, or why it refuses, and disconnects while it is hidden',
    async () => {
      const page = await fixture.browser.newPage();
      page.setDefaultTimeout(limitMs);
      onTestFinished(() => page.close());
      const setHidden = (value: boolean) =>
        page.evaluate(`Object.defineProperty(document, 'hidden', { value: ${value}, configurable: true });
        document.dispatchEvent(new Event('visibilitychange'))`);
      await page.clock.install();
      await page.route(/api\/live/, () => {});
      await Promise.all([page.waitForRequest(/api\/live/), page.goto(cluster.urls[0])]);
      await page.clock.fastForward(11_000);
      await page.getByText('This node does not answer').waitFor();
      await Promise.all([page.waitForEvent('requestfailed'), setHidden(true)]);
      await page.route(/api\/live/, (route: { fulfill(answer: object): Promise<void> }) =>
        route.fulfill({ status: 403, json: { error: 'no role allows it' } }),
      );
      await setHidden(false);
      await page.getByText('No role allows it.').waitFor();
      await page.unroute(/api\/live/);
      await page.getByRole('heading', { name: 'Stores' }).waitFor();
      await page.getByText('No role allows it.').waitFor({ state: 'hidden' });
    },
    limitMs,
  );

  test(
    'works under the path prefix of a reverse proxy',
    async () => {
      const proxy = await startReverseProxy(cluster.urls[0]);
      const page = await fixture.openAt(proxy.url, 'why');
      await page.getByRole('button', { name: 'Show what it would move' }).click();
      await page.getByText('Nothing has been changed.').waitFor();
      await page.getByRole('link', { name: 'Data' }).click();
      await page.getByRole('button', { name: 'New key' }).waitFor();
      expect(proxy.missed).toEqual([]);
    },
    limitMs,
  );

  test(
    'shows who holds a lock and who waits, and aborts the holder',
    async () => {
      const [orders, key] = [sample.db.collection('orders'), '<b>stuck</b>'];
      const tx = await sample.db.begin();
      await tx.in(orders).getForUpdate(key);
      const put = orders.put(key, 1, { timeoutMs: limitMs });
      const page = await open('transactions');
      const row = page.getByRole('row').filter({ hasText: `at orders/${key} for` });
      await row.getByRole('button', { name: /^Abort transaction/ }).click();
      await page.getByRole('button', { name: 'Abort it' }).click();
      await page.getByText('was aborted').waitFor();
      await put;
      await expect(tx.commit()).rejects.toMatchObject({ code: 'aborted' });
    },
    limitMs,
  );

  test(
    'each of three stores has a copy of the history of the other two',
    async () => {
      const ids = (await glance(cluster.urls[0])).stores.map(({ id }) => id);
      const channels = new FramedStoreChannels({ schedulerClient: sample.schedulerClient, runtime: sample.runtime });
      onTestFinished(() => channels.close());
      const firstSampleOf = async (storeId: number, copyOf: number) => {
        const request = flotillapb.StoreHistoryRequest.create({ copyOf });
        const { signal } = new AbortController();
        const outcome = await channels.attempt(storeId, flotillapb.Admin.storeHistory, request, signal, limitMs);
        return outcome.type === 'answered' ? outcome.response.traffic[0] : undefined;
      };
      expect(ids).toHaveLength(3);
      for (const id of ids) {
        for (const source of ids.filter((other) => other !== id)) {
          await until(async () => (await firstSampleOf(source, id)) !== undefined);
          expect(await firstSampleOf(source, id)).toEqual(await firstSampleOf(id, 0));
        }
      }
    },
    limitMs,
  );
});
