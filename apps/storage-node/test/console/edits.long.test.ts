// An edit changes only what the user has changed, and a page says no more than it knows.
import { fileURLToPath } from 'node:url';
import { coordinatorOver } from '@flotilla/coordination';
import type { Page } from 'playwright-core';
import { describe, expect, onTestFinished, test } from 'vitest';
import { ProcessUnderTest } from '../../../../packages/test-harness/src/processes/process-under-test.ts';
import { hasNoBrowser, limitMs, useConsole } from './console-fixture.ts';

const pathOf = (path: string) => fileURLToPath(new URL(path, import.meta.url));
const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true });
const link = (page: Page, name: string) => page.getByRole('link', { name, exact: true });
const textbox = (page: Page, name: string) => page.getByRole('textbox', { name, exact: true });

async function saveValue(page: Page): Promise<void> {
  await button(page, 'Save …').click();
  await button(page, 'Write it').click();
}

describe.skipIf(hasNoBrowser)('edits and lists on one node', { timeout: limitMs }, () => {
  const fixture = useConsole({
    stores: 1,
    regionBytes: 8 * 1024 * 1024,
    optionsOfNode: () => ({ machines: pathOf('sample-machines.mjs') }),
  });

  test('what a cell shows can be typed into another of its column, and keeps its type', async () => {
    const document = (day: number) => ({
      instant: Temporal.Instant.from(`2027-06-0${day}T12:00:00Z`),
      day: Temporal.PlainDate.from(`2027-06-0${day}`),
      time: Temporal.PlainTime.from(`0${day}:30`),
      zip: `1000${day}`,
    });
    const events = fixture.sample.db.collection<ReturnType<typeof document>>('events', { values: 'structured' });
    await events.batch([1, 2].map((day) => ({ type: 'put', key: `e${day}`, value: document(day) })));
    const page = await fixture.open('data/in:events:');
    const cellsOf = (key: string) => page.getByRole('row', { name: key }).getByRole('button');
    await link(page, 'e2').waitFor();
    for (const [at, text] of (await cellsOf('e2').allTextContents()).entries()) {
      await cellsOf('e1').nth(at).click();
      await textbox(page, 'Field').fill(text);
      await page.keyboard.press('Enter');
      await page.getByText('The field was written.').waitFor();
    }
    const typed = (value: object = {}) => Object.values(value).map((field) => [field.constructor.name, String(field)]);
    expect(typed(await events.get('e1'))).toEqual(typed(document(2)));
  });

  test('a save keeps the expiry, and the value, that the user has not touched', async () => {
    const sessions = fixture.sample.db.collection('sessions');
    await sessions.put('a', 1);
    const page = await fixture.open(`data/in:sessions:${btoa('a')}`);
    await textbox(page, 'Value').fill('2');
    await sessions.put('a', 1, { ttlMs: 3_600_000 });
    const { expiresAt } = (await sessions.getEntry('a')) ?? {};
    await saveValue(page);
    await page.getByText('Nothing was changed. The key was changed meanwhile.').waitFor();
    await saveValue(page);
    await page.getByText('The key was written.').waitFor();
    expect(await sessions.getEntry('a')).toMatchObject({ value: 2, expiresAt });

    await link(page, 'a').click();
    await page.getByRole('combobox', { name: 'Let it expire' }).selectOption('never');
    await sessions.update('a', () => 3);
    await saveValue(page);
    await page.getByText('You have not edited the value').waitFor();
    await button(page, 'Save …').click();
    await page.getByText('The key will no longer expire.').waitFor();
    await button(page, 'Write it').click();
    await page.getByText('The key was written.').waitFor();
    const entry = await sessions.getEntry('a');
    expect([entry?.value, entry?.expiresAt]).toEqual([3, undefined]);
  });

  test('a draft is discarded only after a question, and a new key shows what it is', async () => {
    const words = fixture.sample.db.collection('words', { values: 'bytes' });
    for (const [key, text] of Object.entries({ a: '123', b: 'two', c: 'three' }))
      await words.put(key, Buffer.from(text));
    const page = await fixture.open('data/in:words:');
    let isAgreed = false;
    let questions = 0;
    page.on('dialog', (dialog) => {
      questions += 1;
      return isAgreed ? dialog.accept() : dialog.dismiss();
    });
    await link(page, 'a').click();
    expect(await page.getByRole('radio', { name: 'Text' }).isChecked()).toBe(true);
    await textbox(page, 'Value').fill('my draft');
    for (const way of [link(page, 'b'), button(page, 'New key'), button(page, 'Close'), link(page, 'Queues')]) {
      await way.click();
    }
    expect([questions, await textbox(page, 'Value').inputValue()]).toEqual([4, 'my draft']);
    isAgreed = true;
    await button(page, 'New key').click();
    await page.getByRole('heading', { name: 'New key' }).waitFor();
    await button(page, 'Save …').click();
    await page.getByText('The key is empty.').waitFor();
    await textbox(page, 'Key').fill('d ');
    await page.getByText('The key begins or ends with a space.').waitFor();
    await button(page, 'Save …').click();
    await page.getByRole('dialog').getByText('“d ”').waitFor();
    await button(page, 'Write it').click();
    await page.getByText('The key was written.').waitFor();
    expect(questions).toBe(5);
  });

  test('a list says how old it is, and its total follows its rows', async () => {
    const parts = fixture.sample.db.collection('parts');
    const add = (from: number, length: number) =>
      parts.batch(Array.from({ length }, (_, at) => ({ type: 'put', key: `p${from + at}`, value: { n: from + at } })));
    await add(100, 150);
    const page = await fixture.open('data/in:parts:');
    await page.getByText('100 of 150 entries').waitFor();
    await add(250, 200);
    for (const first of ['p200', 'p300']) {
      await button(page, 'Next').click();
      await link(page, first).waitFor();
    }
    await page.getByText('100 of 350 entries').waitFor();
    expect(await page.locator('.pager [aria-current]').textContent()).toBe('3');

    await page.getByRole('searchbox', { name: 'Where' }).fill('n<103');
    await button(page, 'Filter').click();
    await page.getByText('3 entries').waitFor();
    await parts.delete('p100');
    await button(page, 'Filter').click();
    await page.getByText('2 entries').waitFor();
    await parts.delete('p101');
    await page
      .getByText(/^As of \d/)
      .getByRole('button', { name: 'Refresh' })
      .click();
    await page.getByText('1 entry').waitFor();
  });

  test('a table offers no sort by objects, blames a type only where it differs, and Back closes a cell', async () => {
    const ships = fixture.sample.db.collection('ships');
    await ships.put('fram', { year: 1892, size: { length: 39 } });
    await ships.createIndex('year', { on: 'year' });
    const page = await fixture.open('data/in:ships:?index=year&lookup=old');
    await page.getByText('a value of another kind never matches').waitFor();
    await page.getByRole('searchbox', { name: 'year' }).fill('1900');
    await page.getByText('a value of another kind never matches').waitFor({ state: 'detached' });
    await page.getByText('There are no such keys.').waitFor();
    expect(await page.getByText('another kind').count()).toBe(0);
    await page.getByRole('combobox', { name: 'Look up by' }).selectOption('');
    await button(page, '1892').click();
    await button(page, 'Write the field').waitFor();
    expect(await page.locator('thead button[aria-disabled="true"]').allTextContents()).toEqual(['size']);
    await page.goBack();
    await page.getByRole('dialog').waitFor({ state: 'detached' });
  });

  test('a write that has waited for a lock in vain says that nothing was changed', async () => {
    const carts = fixture.sample.db.collection('carts');
    await carts.put('a', { items: 1 });
    const tx = await fixture.sample.db.begin();
    await tx.in(carts).getForUpdate('a');
    const page = await fixture.open('data/in:carts:');
    await button(page, '1').click();
    await textbox(page, 'Field').fill('2');
    await page.keyboard.press('Enter');
    const outcome = page.getByRole('dialog').getByRole('alert').filter({ hasText: /./ });
    expect(await outcome.textContent()).toMatch(/^Nothing was changed\./);
    await tx.rollback();
    expect(await carts.get('a')).toEqual({ items: 1 });
  });

  test('a job is found by its id, and a removal says what it has removed', async () => {
    const page = await fixture.open('queues/queue=mails');
    await page.getByText('There is no queue named “mails”.').waitFor();
    const mails = fixture.sample.db.queue('mails');
    await mails.add(1, { id: 'welcome' });
    await page.getByRole('searchbox', { name: 'Id of a job' }).fill('welcome');
    await page.keyboard.press('Enter');
    await button(page, 'Remove …').click();
    const [taken, finished] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    const worker = mails.work(() => {
      taken.resolve();
      return finished.promise;
    });
    onTestFinished(() => {
      finished.resolve();
      return worker.close();
    });
    await taken.promise;
    await mails.add(2, { id: 'welcome', ifExists: 'replace' });
    await button(page, 'Remove it').click();
    await page.getByText('Only the job that was to replace it was removed.').waitFor();
  });

  test("Regions names the groups of a program's machine, and finds them by its name", async () => {
    const call = ['--scheduler', fixture.cluster.scheduler, 'machine', 'call', 'hall', 'monday', 'enter'];
    const { ended } = new ProcessUnderTest('flotilla', [pathOf('../../../cli/bin/flotilla.js'), ...call]);
    expect(await ended).toMatchObject({ code: 0 });
    const page = await fixture.open('regions');
    await page.getByRole('rowheader', { name: 'machine hall, group 0' }).waitFor();
    await page.getByRole('searchbox', { name: 'Search' }).fill('hall');
    await page.getByText('holds group 0 of the machine hall.').waitFor();
    expect(await page.getByRole('rowheader').count()).toBe(1);
  });

  test('Enter adds a configuration value, and a deleted one leads to its history', async () => {
    await using program = coordinatorOver(fixture.sample);
    const key = 'mail@100%40';
    const page = await fixture.open('coordination');
    await button(page, 'Add a value …').click();
    await textbox(page, 'Value').fill('on');
    await textbox(page, 'Key').fill(key);
    await page.keyboard.press('Enter');
    await page.getByText('The value was added').waitFor();
    await program.configCenter().delete(key);
    await program.configCenter().set('kept', 'on');
    await link(page, 'kept').waitFor();
    await page.getByRole('checkbox', { name: 'Show deleted keys' }).check();
    await page.getByText('1 deleted key.').waitFor();
    await link(page, key).click();
    await button(page, 'Go back to this …').waitFor();
  });
});
