// The console of a shared directory, in a browser.
import { fileURLToPath } from 'node:url';
import { ProcessUnderTest } from '@flotilla/test-harness';
import { describe, onTestFinished, test } from 'vitest';
import { hasNoBrowser, limitMs, useBrowser } from '../../../../apps/storage-node/test/console/console-fixture.ts';
import { open } from '../../src/index.ts';
import { closedAfterTest, temporaryDirectory } from '../databases.ts';

const command = fileURLToPath(new URL('../../dist/bin/flotilla.js', import.meta.url));

describe.skipIf(hasNoBrowser)('the console of a shared directory', { timeout: limitMs }, () => {
  const fixture = useBrowser();

  test('says what to do when the program has ended, and goes on when the program is back', async () => {
    const directory = await temporaryDirectory();
    const share = async () => closedAfterTest(await open(directory, { shared: true, timeoutMs: limitMs }));
    const db = await share();
    await db.queue('mails').add('hello');
    const served = new ProcessUnderTest('flotilla console', [command, 'console', '--data-dir', directory]);
    onTestFinished(async () => void (await served.stop('SIGKILL')));
    await served.heard(/^http:.*\/\n/);
    const page = await fixture.openAt(new URL(served.output).origin, 'queues');
    await page.getByRole('link', { name: 'mails', exact: true }).waitFor();

    await db.close();
    const advice = page.getByText('start that program or flotilla console again');
    await advice.waitFor();
    await (await share()).queue('reports').add('sales');
    await page.getByRole('link', { name: 'reports', exact: true }).waitFor();
    await advice.waitFor({ state: 'hidden' });
  });
});
