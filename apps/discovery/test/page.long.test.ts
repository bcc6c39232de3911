import { expect, onTestFinished, test } from 'vitest';
// @ts-expect-error A module without types, as scripts use it, too.
import { browserPath, openBrowser } from './browser.mjs';
import { freeAddresses, startProcess } from './node-process.ts';

test.skipIf(browserPath === undefined)(
  "a node's page is live in a real browser, fits a phone, and shows what others registered as text",
  async () => {
    const [address = ''] = await freeAddresses(1);
    const node = startProcess(['--listen', address, '--hostname', 'disc-1']);
    await node.serving;
    const hostile = '<img src=x onerror="document.title=\'run\'"><script>document.title="run"</script>';
    const register = async (hostname: string): Promise<void> => {
      const metadata = JSON.stringify({ note: hostile });
      const form = {
        env: 'dev',
        zone: 'zone01',
        appid: `shop ${hostile}`,
        hostname,
        status: '1',
        addrs: hostile,
        metadata,
      };
      await fetch(`http://${address}/discovery/register`, { method: 'POST', body: new URLSearchParams(form) });
    };
    await register('cart-1');
    const browser = await openBrowser();
    onTestFinished(() => browser.close());
    const page = await browser.newPage({ viewport: { width: 360, height: 740 }, isMobile: true });
    const complaints: string[] = [];
    page.on('pageerror', (error: Error) => complaints.push(error.message));
    page.on('console', (message: { type(): string; text(): string }) => {
      if (message.type() === 'error') complaints.push(message.text());
    });
    await page.goto(`http://${address}/`);
    await page.getByRole('button', { name: `shop ${hostile}` }).click();
    await page.getByText('cart-1').waitFor();
    await register('cart-2');
    await page.getByText('cart-2').waitFor();
    expect(await page.title()).toBe('disc-1 · service registry');
    expect(await page.locator('main img, main script').count()).toBe(0);
    const width = await page.evaluate('document.documentElement.scrollWidth');
    expect(width).toBeLessThanOrEqual(360);
    expect(complaints).toEqual([]);
    node.child.kill('SIGKILL');
    await page.getByText('This node does not answer').waitFor();
  },
  60_000,
);
