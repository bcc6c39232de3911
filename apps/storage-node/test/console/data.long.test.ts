import type { Glance } from '@flotilla/console';
import type { Page, Route } from 'playwright-core';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { hasNoBrowser, limitMs, until, useConsole } from './console-fixture.ts';

const press = (page: Page, name: string) => page.getByRole('button', { name, exact: true }).click();
const keysOf = (page: Page) => page.locator('.listing tbody th').allTextContents();
const headingsOf = (page: Page) => page.locator('.listing thead th').allTextContents();
const beginsWith = (page: Page, key: string) =>
  page.locator('.listing tbody tr:first-child th').getByText(key, { exact: true }).waitFor();
const valueField = (page: Page) => page.getByRole('textbox', { name: 'Value' });
const json = async <Answer>(url: string) => (await (await fetch(url)).json()) as Answer;

describe.skipIf(hasNoBrowser)('the Data page in a real browser', { timeout: limitMs }, () => {
  const fixture = useConsole({ regionBytes: 8 * 1024 * 1024 });
  const orders = () =>
    fixture.sample.db.collection<ReturnType<typeof order>>('orders', { keys: 'tuple', values: 'structured' });
  const order = (seq: number) => ({
    cents: 1_000 - seq,
    status: seq % 2 === 0 ? 'open' : 'paid',
    zip: String(10_000 + seq),
    at: new Date(Date.UTC(2027, 0, 1, 0, seq)),
  });
  const keyOf = (seq: number) => `["acme", ${seq}]`;

  async function open(path: string, node = 0): Promise<Page> {
    const page = await fixture.openAt(fixture.cluster.urls[node] as string, path);
    // The check of accessibility at the end takes seconds for a hundred rows, which are all alike.
    onTestFinished(async () => {
      await page.evaluate("for (const row of document.querySelectorAll('tbody tr:nth-child(n+4)')) row.remove()");
    });
    return page;
  }

  beforeAll(async () => {
    await orders().batch(
      Array.from({ length: 650 }, (_, seq) => ({ type: 'put', key: ['acme', seq], value: order(seq) })),
    );
    await orders().createIndex('zip', { on: 'zip' });
    await orders().createIndex('at', { on: 'at' });
  }, limitMs);

  test('keeps the filter, the order, the columns and the page through a reload, Back and a shared link', async () => {
    const page = await open('data/in:orders:');
    await page.getByText('100 of 650 entries').waitFor();
    const firstRow = await page.locator('.listing tbody tr').first().boundingBox();
    expect((firstRow?.y ?? Number.NaN) + (firstRow?.height ?? 0)).toBeLessThan(page.viewportSize()?.height ?? 0);
    await press(page, 'Page 7');
    await page.getByText('50 of 650 entries').waitFor();
    await press(page, 'Previous');
    await beginsWith(page, keyOf(500));
    await page.getByRole('spinbutton', { name: 'Go to page' }).fill('3');
    await page.keyboard.press('Enter');
    await beginsWith(page, keyOf(200));

    await page.getByRole('searchbox', { name: 'Where' }).fill('status=open');
    await press(page, 'Filter');
    await press(page, 'cents');
    await beginsWith(page, keyOf(648));
    await page.getByText('Columns').click();
    for (const name of ['zip', 'at']) await page.getByRole('checkbox', { name, exact: true }).uncheck();
    await press(page, 'Next');
    const isInPlace = async (shown: Page): Promise<void> => {
      await beginsWith(shown, keyOf(448));
      await shown.getByText('100 of 325 entries').waitFor();
      expect(await headingsOf(shown)).toEqual(['Key', 'cents', 'status', 'Size']);
      expect(await shown.getByRole('searchbox', { name: 'Where' }).inputValue()).toBe('status=open');
      expect(await shown.locator('.pager [aria-current]').textContent()).toBe('2');
    };
    await isInPlace(page);
    await page.reload();
    await isInPlace(page);
    await isInPlace(await open(page.url().split('#/')[1] as string, 1));

    await page.getByRole('searchbox', { name: 'Where' }).fill('staus=open');
    await press(page, 'Filter');
    await page.getByText("Did you mean 'status'?").waitFor();
    await page.getByText('There are no such keys.').waitFor();
    expect(await headingsOf(page)).toEqual(['Key', 'cents', 'status', 'Size']);
    await page.goBack();
    await isInPlace(page);
    await page.getByRole('searchbox', { name: 'Where' }).fill('');
    await page.getByText('100 of 650 entries').waitFor();
  });

  test('looks up what the table shows, and Back leads through the lookup', async () => {
    const page = await open('data/in:orders:');
    const lookUp = async (index: string, text: string): Promise<void> => {
      await page.getByRole('combobox', { name: 'Look up by' }).selectOption(index);
      await page.getByRole('searchbox', { name: index, exact: true }).pressSequentially(text);
      await page.getByText('1 entry').waitFor();
    };
    await lookUp('at', order(9).at.toISOString());
    expect(await keysOf(page)).toEqual([keyOf(9)]);
    await lookUp('zip', '10007');
    await page.reload();
    await beginsWith(page, keyOf(7));
    await page.goBack();
    await page.getByText('100 of 650 entries').waitFor();
    expect(await page.getByRole('searchbox', { name: 'zip' }).inputValue()).toBe('');
    await page.goBack();
    await beginsWith(page, keyOf(9));
  });

  test('pages raw keys in both directions, and sorts plain values', async () => {
    const { client, db } = fixture.sample;
    const keys = Array.from({ length: 205 }, (_, at) => `raw/${100 + at}`);
    await Promise.all(keys.map((key) => client.put(Buffer.from(key), Buffer.from('1'))));
    await db.collection('counters').batch([3, 1, 2].map((value, at) => ({ type: 'put', key: `c${at}`, value })));
    const page = await open('data/raw:');
    for (const [step, key] of [
      ['Next', 'raw/200'],
      ['Next', 'raw/300'],
      ['Previous', 'raw/200'],
    ] as const) {
      await press(page, step);
      await beginsWith(page, key);
    }
    await page.reload();
    await beginsWith(page, 'raw/200');
    await page.getByRole('link', { name: 'counters' }).click();
    await press(page, 'Value');
    await beginsWith(page, 'c1');
    expect(await keysOf(page)).toEqual(['c1', 'c2', 'c0']);
  });

  test('shows no old rows under a new filter, and asks until the node answers', async () => {
    const page = await open('data/in:orders:');
    await beginsWith(page, keyOf(0));
    const held = Promise.withResolvers<Route>();
    await page.route(/api\/data\?/, held.resolve, { times: 1 });
    await page.getByRole('searchbox', { name: 'Where' }).fill('cents=995');
    await press(page, 'Filter');
    await page.getByText('Loading the entries').waitFor();
    expect([await keysOf(page), await page.locator('.entry-count').textContent()]).toEqual([[], '']);
    await page.route(/api\/data\?/, (route) => route.abort());
    await (await held.promise).abort();
    await page.getByText('Could not load the entries. This node does not answer.').waitFor();
    await page.unroute(/api\/data\?/);
    await beginsWith(page, keyOf(5));
    expect(await page.getByText('does not answer').count()).toBe(0);
  });

  test('shows a page although its total takes too long, and counts again on request', async () => {
    const page = await open('data/raw:');
    await page.route(/api\/data\/count/, (route) => route.fulfill({ status: 504, json: { error: 'that takes long' } }));
    await page.getByRole('link', { name: 'orders' }).click();
    await page.getByText('100 entries, and more that were not counted').waitFor();
    await page.unroute(/api\/data\/count/);
    await press(page, 'Next');
    await beginsWith(page, keyOf(100));
    await press(page, 'Count again');
    await page.getByText('100 of 650 entries').waitFor();
  });

  test('is one tab stop, and a save on row 150 keeps the page and the focus', async () => {
    const page = await open('data/in:orders:?page=2');
    await beginsWith(page, keyOf(100));
    const focused = () => page.locator(':focus').textContent();
    await page.getByRole('spinbutton', { name: 'Go to page' }).focus();
    await page.keyboard.press('Tab');
    expect(await focused()).toBe(keyOf(100));
    for (const key of [...Array(5).fill('PageDown'), 'ArrowRight', 'ArrowRight']) await page.keyboard.press(key);
    await page.keyboard.press('Tab');
    expect(await page.locator('table :focus').count()).toBe(0);
    await page.keyboard.press('Shift+Tab');
    await page.keyboard.press('Enter');
    await page.getByRole('button', { name: 'Write the field' }).waitFor();
    await page.getByRole('textbox', { name: 'Field' }).fill('held');
    await press(page, 'Write the field');
    await page.getByText('The field was written.').waitFor();
    await page.locator('td button:focus', { hasText: 'held' }).waitFor();

    await page.keyboard.press('Home');
    await page.keyboard.press('Enter');
    await valueField(page).fill((await valueField(page).inputValue()).replace('held', 'open'));
    await press(page, 'Save …');
    await press(page, 'Write it');
    await page.getByText('The key was written.').waitFor();
    await page.locator('th a:focus', { hasText: keyOf(150) }).waitFor();
    await beginsWith(page, keyOf(100));
    expect(await orders().get(['acme', 150])).toEqual(order(150));
    await press(page, 'Next');
    await page.getByText('The key was written.').waitFor({ state: 'detached' });
  });

  test('shows what was changed meanwhile beside the draft, and in the row', async () => {
    const notes = fixture.sample.db.collection('notes');
    await notes.put('a', { text: 'first' });
    const page = await open('data/in:notes:');
    const present = page.getByRole('textbox', { name: 'Stored now' });
    await page.getByRole('link', { name: 'a', exact: true }).click();
    await valueField(page).fill('{"text":"mine"}');
    await press(page, 'Save …');
    await notes.put('a', { text: 'theirs' });
    await press(page, 'Write it');
    await page.getByText('Nothing was changed. The key was changed meanwhile. Your draft is kept').waitFor();
    await page.getByRole('cell', { name: 'theirs' }).waitFor();
    expect([await present.inputValue(), await valueField(page).inputValue()]).toEqual([
      '{\n  "text": "theirs"\n}',
      '{"text":"mine"}',
    ]);
    await press(page, 'Save …');
    await press(page, 'Write it');

    await press(page, 'mine');
    await page.getByRole('textbox', { name: 'Field' }).fill('mine again');
    await notes.put('a', { text: 'theirs again' });
    await press(page, 'Write the field');
    await page.getByText('Nothing was changed. The field was changed meanwhile').waitFor();
    expect(await present.inputValue()).toBe('theirs again');
    await press(page, 'Write the field');
    await page.getByText('The field was written.').waitFor();
    expect(await notes.get('a')).toEqual({ text: 'mine again' });
  });

  test('shows a write that waits for a lock, sends it once, and cannot cancel it', async () => {
    const carts = fixture.sample.db.collection('carts');
    await carts.put('a', { items: 1 });
    const page = await open('data/in:carts:');
    const sent: string[] = [];
    page.on(
      'request',
      (request) => request.method() === 'POST' && sent.push(request.url().split('/').at(-1) as string),
    );
    const underLock = async (confirm: string): Promise<void> => {
      const tx = await fixture.sample.db.begin();
      await tx.in(carts).getForUpdate('a');
      await page.getByRole('button', { name: confirm }).dblclick();
      await page.getByRole('dialog').getByText('under way').waitFor();
      await page.getByRole('button', { name: 'Cancel' }).click({ force: true });
      await page.keyboard.press('Escape');
      expect(await page.getByRole('dialog').count()).toBe(1);
      await tx.rollback();
    };
    await press(page, '1');
    await page.getByRole('textbox', { name: 'Field' }).fill('2');
    await underLock('Write the field');
    await page.getByText('The field was written.').waitFor();
    await page.getByRole('link', { name: 'a', exact: true }).click();
    await press(page, 'Delete …');
    await underLock('Delete it');
    await page.getByText('The key was deleted.').waitFor();
    expect([sent, await carts.count()]).toEqual([['field', 'delete'], 0]);
  });

  test('confirms a new key as it will be stored, and refuses another shape or a broken value before that', async () => {
    const page = await open('data/in:orders:');
    const save = async (key: string, value = '{ cents: 1 }'): Promise<void> => {
      await page.getByRole('textbox', { name: 'Key' }).fill(key);
      await valueField(page).fill(value);
      await press(page, 'Save …');
    };
    await press(page, 'New key');
    for (const [key, value, refusal] of [
      ['acme-9004', '{}', 'shape [text, number], and this key has the shape [text].'],
      ['["acme", "9005"]', '{}', 'this key has the shape [text, text].'],
      ['["acme", ', '{}', 'this key has the shape [text].'],
      ['["acme" 1]', '{}', 'This key cannot be read.'],
      ['["acme", 9004]', '{ cents: ', 'This entry cannot be saved.'],
    ] as const) {
      await save(key, value);
      await page.getByRole('alert').getByText(refusal).waitFor();
      expect([await page.getByRole('dialog').count(), await page.getByText('force').count()]).toEqual([0, 0]);
    }
    await save('"acme",9004');
    await page.getByRole('dialog').getByText(keyOf(9004)).waitFor();
    await page.getByText('The key is stored as a tuple of the shape [text, number].').waitFor();
    await press(page, 'Write it');
    await page.getByText('100 of 651 entries').waitFor();
    expect(await orders().get(['acme', 9004])).toEqual({ cents: 1 });
    await orders().delete(['acme', 9004]);
  });

  test('shows the records of a queue read-only, and leads to its page', async () => {
    await fixture.sample.db.queue('mails').add({ to: 'ada' });
    const page = await open('data/in:queue%3Amails:');
    await page.getByText('internal records of a queue').waitFor();
    await page.locator('.listing tbody th a').first().click();
    await valueField(page).waitFor();
    expect(await page.getByRole('button', { name: /New key|Save|Delete/ }).count()).toBe(0);
    await page.getByText('Sizes of collections').click();
    await page.locator('.sizes').getByRole('link', { name: 'mails' }).click();
    await page.waitForURL(/#\/queues.*mails/);
  });

  test('says that an index is still being built, and lists it when it is ready', async () => {
    const parts = fixture.sample.db.collection('parts');
    await parts.batch(Array.from({ length: 2_500 }, (_, at) => ({ type: 'put', key: `p${at}`, value: { size: at } })));
    const building = new AbortController();
    const stopped = { on: 'size', signal: building.signal, onProgress: () => building.abort() };
    await expect(parts.createIndex('size', stopped)).rejects.toThrow();
    const page = await open('data/in:parts:?index=size&lookup=2499');
    await page.getByText('The index size is still being built.').waitFor();
    expect(await page.getByRole('option', { name: 'index size (being built)' }).getAttribute('disabled')).toBe('');
    await parts.createIndex('size', { on: 'size' });
    await beginsWith(page, 'p2499');
  });

  test('keeps an edit through a change of leader, and writes it once', async () => {
    const { children, urls } = fixture.cluster;
    const seats = fixture.sample.db.collection('seats');
    await seats.put('a', { row: 1 });
    let leader = -1;
    await until(async () => {
      // On a busy machine, any of these answers may lack what the scheduler knows.
      const glances = await Promise.all(urls.map((url) => json<Glance>(`${url}/api/glance`)));
      const storeIds = glances.map(({ stores }) => stores.find(({ isHere }) => isHere)?.id);
      const { regionId } = await json<{ regionId: number }>(`${urls[0]}/api/data/region?in=seats&key=${btoa('a')}`);
      const { rows } = await json<{ rows: { id: number; replicas: Record<string, string> }[] }>(
        `${urls[0]}/api/regions`,
      );
      const states = storeIds.map((storeId) => rows.find(({ id }) => id === regionId)?.replicas[String(storeId)]);
      leader = states.indexOf('leader');
      return states.toSorted().join() === 'leader,voter,voter';
    });
    const page = await open('data/in:seats:', (leader + 1) % urls.length);
    await page.getByRole('link', { name: 'a', exact: true }).click();
    await valueField(page).fill('{"row":2}');
    await press(page, 'Save …');
    await page.getByRole('dialog').waitFor();
    children[leader + 1]?.kill('SIGKILL');
    await press(page, 'Write it');
    await page.getByText('The key was written.').waitFor();
    await page.getByRole('cell', { name: '2', exact: true }).waitFor();
    expect(await seats.get('a')).toEqual({ row: 2 });
  });
});
