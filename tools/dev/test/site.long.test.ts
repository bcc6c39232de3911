// Builds the site of the manual once, and checks its links and its search.
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { browserPath, openBrowser } from '../../../apps/discovery/test/browser.mjs';
import { buildSite } from '../src/site/build.mjs';
import { serveSite } from '../src/site/server.mjs';
import { brokenLinksIn } from './site-links.ts';

const site = mkdtempSync(join(tmpdir(), 'flotilla-site-'));
// The first build also installs the generator.
beforeAll(() => buildSite(site, { allEntries: false }), 600_000);
afterAll(() => rmSync(site, { recursive: true, force: true }));

test('every link leads to a file and an anchor, and nothing is loaded from another site', () => {
  expect(brokenLinksIn(site)).toEqual([]);
});

test('the API reference resolves the links of its introduction, and names errors and parameters', () => {
  const read = (path: string): string => readFileSync(join(site, 'api', path), 'utf8');
  expect(read('index.html')).not.toContain('@link');
  expect(read('functions/open.html')).toContain('<code>EngineError</code> when');
  expect(read('classes/BoundsError.html')).not.toContain('namedParameters');
});

if (browserPath === undefined) process.stderr.write("skipped: the site's search needs Chromium to be tested\n");

test.skipIf(browserPath === undefined)('the search finds a task and a call without a network', async () => {
  const server = await serveSite(site, 0);
  onTestFinished(() => server.close());
  expect(server.url).toMatch(/^http:\/\/127\.0\.0\.1:/);
  const browser = await openBrowser();
  onTestFinished(() => browser.close());
  const page = await browser.newPage();
  page.setDefaultTimeout(120_000);
  await page.goto(server.url, { waitUntil: 'networkidle' });
  await page.getByRole('button', { name: 'Search' }).click();
  const firstHit = () => page.locator('a.result').first().getAttribute('href');
  for (const [words, path] of [
    ['dead letter', '/how-to/retries-and-dead-letter-queue.html'],
    ['pg_dump', '/how-to/coming-from-postgresql-redis-or-bullmq.html'],
    ['ConnectOptions', '/api/interfaces/ConnectOptions.html'],
  ] as const) {
    await page.getByRole('searchbox').fill(words);
    await expect.poll(firstHit, { timeout: 60_000 }).toContain(path);
  }
});
