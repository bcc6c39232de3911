import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ProcessUnderTest } from '@flotilla/test-harness';
import { open, restore } from 'flotilla';
import { expect, onTestFinished, test } from 'vitest';
// @ts-expect-error A module without types, as scripts use it, too.
import { browserPath, openBrowser } from '../../../apps/discovery/test/browser.mjs';
import { installedExample } from '../src/installed-example.ts';

/** Only the limit of the whole test ends a wait. */
const patient = { timeoutMs: 240_000 };

test.skipIf(browserPath === undefined || process.platform === 'win32')(
  'the tracker migrates its issues, pages them, follows them in a browser, sends mail and keeps an archive',
  async () => {
    const folder = await mkdtemp(join(tmpdir(), 'flotilla-tracker-'));
    onTestFinished(() => rm(folder, { recursive: true, force: true }));
    const directory = join(folder, 'data');
    const archive = join(folder, 'archive');

    // The first release's issues have no priority, and the oldest of these is urgent.
    const earlier = await open(directory, patient);
    const titles = Array.from({ length: 11 }, (_, at) => `leak ${at}`);
    await earlier.transaction(async (tx) => {
      for (const title of titles) {
        const issue = { title, tags: ['hull'], assignee: null, status: 'open', urgent: title === 'leak 0' };
        tx.in(earlier.collection('issues')).add(issue);
      }
    });
    await earlier.close();

    const server = new ProcessUnderTest('tracker', [installedExample('tracker/server'), '0', directory, archive]);
    onTestFinished(async () => void (await server.stop('SIGKILL')));
    await server.heard(/ready at \S+\n/);
    const address = /ready at (\S+)/.exec(server.output)![1];
    const browser = await openBrowser();
    onTestFinished(() => browser.close());
    const context = await browser.newContext();
    context.setDefaultTimeout(0);

    const reader = await context.newPage();
    await reader.goto(`${address}?assignee=nobody`);
    const next = reader.getByRole('link', { name: 'Next page' });
    await next.waitFor();
    expect(await reader.locator('li span').allTextContents()).toEqual(titles.slice(0, 10));
    expect(await reader.locator('li small').allTextContents()).toEqual(['High', ...Array(9).fill('Normal')]);
    await next.click();
    await reader.getByText('leak 10').waitFor();
    expect(await reader.locator('li span').allTextContents()).toEqual(['leak 10']);

    const writer = await context.newPage();
    await writer.goto(`${address}?tag=mast`);
    await writer.getByText('No issues here.').waitFor();
    const add = async (title: string): Promise<void> => {
      await writer.getByLabel('Title').fill(title);
      await writer.getByLabel('Tags').fill('mast rope');
      await writer.getByRole('button', { name: 'Add' }).click();
    };
    await add('LEAK 3');
    await writer.getByText('An open issue has this title already.').waitFor();
    const markup = '<b>torn</b> sail';
    await add(markup);
    await reader.getByText(markup).waitFor();

    // The reader's list has the issues without an assignee, so this one leaves it.
    await writer.getByLabel('Assignee').fill('ada@example.org');
    await writer.getByLabel('Assignee').press('Enter');
    await reader.getByText(markup).waitFor({ state: 'detached' });
    await server.heard(/mail to ada@example.org: Assigned to you: <b>torn<\/b> sail/);
    expect((await fetch(`${address}issues?cursor=forged`)).status).toBe(400);

    // A browser that comes back with its last id hears of what it has missed.
    const firstEvent = async (id: string): Promise<string> => {
      const response = await fetch(`${address}changes?tag=keel`, { headers: { 'last-event-id': id } });
      let text = `${response.status} `;
      for await (const piece of response.body!.pipeThrough(new TextDecoderStream())) {
        text += piece;
        if (text.includes('\n\n')) break;
      }
      return text.split('\n\n')[0]!;
    };
    const id = /id: (\S+)\ndata: changed/.exec(await firstEvent(''))![1]!;
    expect(await firstEvent(id)).toMatch(/^200 id: \S+$/);
    const body = JSON.stringify({ title: 'rot', tags: ['keel'], assignee: 'bo@example.org' });
    await fetch(`${address}issues`, { method: 'POST', headers: { 'content-type': 'application/json' }, body });
    expect(await firstEvent(id)).toMatch(/^200 id: \S+\ndata: changed$/);
    expect(await firstEvent('forged')).toMatch(/^400 .*expected a cursor/);

    const beside = await open(directory, { shared: true, hold: false, ...patient });
    onTestFinished(() => beside.close());
    expect(await beside.queue('digests').schedules()).toMatchObject([{ name: 'nightly' }]);
    await beside.queue('digests').add(null);
    await server.heard(/mail to ada@example.org: Your open issues: 1/);
    await beside.close();
    expect(await server.stop()).toMatchObject({ code: 0 });

    await restore(archive, join(folder, 'restored'));
    const restored = await open(join(folder, 'restored'), patient);
    onTestFinished(() => restored.close());
    const work = restored.collection('issues').by('work');
    expect(await work.count({ equals: ['open', null] })).toBe(11);
    expect(await work.get(['open', 'ada@example.org', 2])).toMatchObject({ title: markup, tags: ['mast', 'rope'] });
  },
);
