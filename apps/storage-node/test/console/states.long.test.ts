// The mechanisms that all pages share, tried on the Queues and Transactions pages.
import { once } from 'node:events';
import type { Page } from 'playwright-core';
import { describe, expect, onTestFinished, test } from 'vitest';
import { hasNoBrowser, limitMs, until, useConsole } from './console-fixture.ts';
import { startReverseProxy } from './reverse-proxy.ts';
import { failNextJob } from './sample-jobs.ts';

const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true });
const link = (page: Page, name: string) => page.getByRole('link', { name, exact: true });

describe.skipIf(hasNoBrowser)('the states of views and of changes', () => {
  const fixture = useConsole({ stores: 1 });
  const node = () => fixture.cluster.children[1] as (typeof fixture.cluster.children)[number];

  async function queueWithFailedJob(name: string, id?: string) {
    const queue = fixture.sample.db.queue(name);
    const job = await queue.add(1, id === undefined ? {} : { id });
    await failNextJob(queue);
    return { queue, job, path: `queues/queue=${name}&job=${job}` };
  }

  test('a view whose node hangs shows no old rows under a new question, and says that it is stale or has failed', async () => {
    await fixture.sample.db.queue('hanging').add(1, { id: 'first' });
    const page = await fixture.open('queues/queue=hanging');
    await link(page, 'first').waitFor();
    await page.getByRole('table', { name: 'Counts of jobs' }).waitFor();
    node().kill('SIGSTOP');
    onTestFinished(() => void node().kill('SIGCONT'));
    await page.getByRole('navigation', { name: 'States' }).getByText('Failed').click();
    await page.getByText('Loading the jobs …').waitFor();
    expect(await link(page, 'first').count()).toBe(0);
    await page.getByText(/^What you see is old.* Loading the schedules again/).waitFor();
    await page.locator('[data-state="stale"]').getByRole('table', { name: 'Counts of jobs' }).waitFor();
    await page.getByText('Could not load the jobs. This node does not answer.').waitFor();
    node().kill('SIGCONT');
    await page.getByText('There are no such jobs.').waitFor();
    await until(async () => (await page.locator('.view:not([data-state="fresh"])').count()) === 0);
  });

  test('the pages work behind a reverse proxy, and go on by themselves when its node is back', async () => {
    const { queue, path } = await queueWithFailedJob('proxied', 'welcome');
    const proxy = await startReverseProxy(fixture.cluster.urls[0]);
    const page = await fixture.openAt(proxy.url, path);
    await button(page, 'Retry …').waitFor();
    await page.getByRole('table', { name: 'Counts of jobs' }).waitFor();
    node().kill('SIGKILL');
    await once(node(), 'exit');
    await until(async () => (await page.locator('.view[data-state="fresh"]').count()) === 0);
    expect(await page.locator('main').innerText()).toMatch(
      /What you see is old, from [\d:]+\. This node does not answer/,
    );
    expect(await page.locator('main').innerText()).not.toMatch(/fetch|502|JSON/);
    fixture.cluster.startNode(1);
    await until(async () => (await page.locator('.view:not([data-state="fresh"])').count()) === 0);
    await button(page, 'Retry …').click();
    await button(page, 'Retry it').click();
    await page.getByText('The job was returned to its queue.').waitFor();
    expect(await queue.counts()).toMatchObject({ waiting: 1, failed: 0 });
    expect(proxy.missed).toEqual([]);
  });

  test('a change under way is shown, is sent once and cannot be cancelled, and its message goes with the next action', async () => {
    const { queue, path } = await queueWithFailedJob('slow', 'welcome');
    const proxy = await startReverseProxy(fixture.cluster.urls[0]);
    const answered = Promise.withResolvers<void>();
    proxy.delay = answered.promise;
    const page = await fixture.openAt(proxy.url, path);
    await button(page, 'Remove …').click();
    await page.keyboard.press('Escape');
    await page.locator('button:focus', { hasText: 'Remove …' }).waitFor();
    await page.keyboard.press('Enter');
    await button(page, 'Remove it').dblclick();
    await page.getByRole('dialog').getByText('The change is under way').waitFor();
    for (const key of ['Enter', 'Escape', 'Escape']) await page.keyboard.press(key);
    await button(page, 'Cancel').click({ force: true });
    expect(await page.getByRole('dialog').isVisible()).toBe(true);
    answered.resolve();
    await page.getByText('The job was removed.').waitFor();
    await page.locator('.job:focus').getByText('The queue no longer holds this job.').waitFor();
    expect(proxy.changes).toEqual(['/api/queues/remove']);
    expect(await queue.counts()).toMatchObject({ failed: 0 });
    await link(page, 'Close').click();
    await page.getByText('The job was removed.').waitFor({ state: 'detached' });
  });

  test('a lost answer leaves the outcome unknown, and a refusal says that nothing was changed', async () => {
    const { queue, path } = await queueWithFailedJob('lost', 'welcome');
    const proxy = await startReverseProxy(fixture.cluster.urls[0]);
    proxy.losesAnswers = true;
    const page = await fixture.openAt(proxy.url, path);
    await button(page, 'Retry …').click();
    await button(page, 'Retry it').click();
    await page.getByRole('dialog').getByText('The outcome is unknown').waitFor();
    expect(await queue.counts()).toMatchObject({ waiting: 1 });
    proxy.losesAnswers = false;
    await button(page, 'Retry it').click();
    await page.getByText('Nothing was changed. The queue has no failed job with this id.').waitFor();
    expect(await page.getByText('The outcome is unknown').count()).toBe(0);
  });

  test('the outcome of a change is told also to a user who has gone back meanwhile', async () => {
    await queueWithFailedJob('left', 'welcome');
    const proxy = await startReverseProxy(fixture.cluster.urls[0]);
    const answered = Promise.withResolvers<void>();
    Object.assign(proxy, { delay: answered.promise, losesAnswers: true });
    const page = await fixture.openAt(proxy.url, 'queues/queue=left');
    await link(page, 'welcome').click();
    await button(page, 'Remove …').click();
    await button(page, 'Remove it').click();
    await page.goBack();
    await page.locator('.outcome').getByText('The change is under way').waitFor();
    answered.resolve();
    await page.locator('.outcome').getByText('The outcome is unknown').waitFor();
  });

  test('a retried job tells whether it has failed again or has left the queue', async () => {
    const { queue, path } = await queueWithFailedJob('retried');
    const page = await fixture.open(path);
    const retry = async (): Promise<void> => {
      await button(page, 'Retry …').click();
      await button(page, 'Retry it').click();
      await page.getByText('The job was returned to its queue.').waitFor();
    };
    await retry();
    await failNextJob(queue);
    await page.getByText('The job was retried, and has failed again.').waitFor();
    await page.getByText('The job was returned to its queue.').waitFor({ state: 'detached' });
    await retry();
    const worker = queue.work(() => {});
    onTestFinished(() => worker.close());
    await page.getByText('The job was retried, and has left the queue since.').waitFor();
  });

  test('the page of jobs survives a reload, Back and an opened job', async () => {
    const ids = await fixture.sample.db.queue('paged').addMany(Array.from({ length: 101 }, (_, value) => ({ value })));
    const page = await fixture.open('queues/queue=paged&state=waiting');
    const shows = (first: number) => link(page, ids[first] as string).waitFor();
    await shows(0);
    await button(page, 'Next page').press('Enter');
    await shows(50);
    await page.keyboard.press('Enter');
    await shows(100);
    await page.goBack();
    await link(page, ids[51] as string).click();
    await page.reload();
    await page.getByRole('heading', { name: `Job ${ids[51]}` }).waitFor();
    await link(page, 'Close').click();
    await shows(50);
    await page.getByText('Page 2').waitFor();
    await button(page, 'Previous page').click();
    await shows(0);
  });

  test('the focus stays near when an aborted transaction takes its button with it', async () => {
    const tx = await fixture.sample.db.begin();
    await tx.in(fixture.sample.db.collection('orders')).getForUpdate('stuck');
    const page = await fixture.open('transactions');
    await page.getByRole('button', { name: /^Abort transaction/ }).click();
    await button(page, 'Abort it').click();
    await page.locator('main:focus').getByText('No transaction holds').waitFor();
    await expect(tx.commit()).rejects.toMatchObject({ code: 'aborted' });
  });

  test('a time has the offset of its own season', async () => {
    const queue = fixture.sample.db.queue('seasons');
    await queue.schedule('summer', { cron: '0 12 1 7 *', timeZone: 'UTC' }, 1);
    await queue.schedule('winter', { cron: '0 12 1 1 *', timeZone: 'UTC' }, 1);
    const page = await fixture.browser.newPage({ timezoneId: 'Europe/Berlin' });
    page.setDefaultTimeout(limitMs);
    onTestFinished(() => page.close());
    await page.goto(`${fixture.cluster.urls[0]}/#/queues/queue=seasons`);
    expect(await page.getByRole('row', { name: /^summer/ }).innerText()).toContain('14:00:00 UTC+2');
    expect(await page.getByRole('row', { name: /^winter/ }).innerText()).toContain('13:00:00 UTC+1');
    expect(await page.locator('footer').innerText()).toContain('Europe/Berlin');
  });
});
