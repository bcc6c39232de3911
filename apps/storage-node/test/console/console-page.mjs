// A page of the console in a real browser, and what it did that it should not.
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';

const axeSource = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');
/** Runs all rules. To describe the elements that pass, and to send them here, would take longer than the rules do. */
const findViolations = "axe.run({ resultTypes: ['violations'] }).then(({ violations }) => violations)";
const phone = { viewport: { width: 375, height: 740 }, isMobile: true };
/** What has to say what it is; a screen reader would call it by its role alone. */
const unnamed =
  /^\s*- (button|link|heading|textbox|searchbox|combobox|radio|checkbox|img|meter|dialog|navigation)(?! ")/;

/**
 * Opens a page on a phone. `complaints` looks at it as it is then: errors, requests to anybody else, what is wider than the screen, and what
 * a screen reader or weak eyes would stumble over, in the light and in the dark.
 */
export async function openConsolePage(browser, url, path, timeoutMs, options = {}) {
  const page = await browser.newPage({ ...phone, ...options });
  page.setDefaultTimeout(timeoutMs);
  const complaints = [];
  page.on('pageerror', (error) => complaints.push(error.message));
  page.on('console', (message) => {
    // The browser itself tells of a node that is away; what the page makes of that is seen in the page.
    if (message.type() === 'error' && !/Failed to load resource/.test(message.text())) complaints.push(message.text());
  });
  page.on('request', (request) => {
    if (!request.url().startsWith(url) && !request.url().startsWith('data:')) complaints.push(request.url());
  });
  await page.goto(`${url}/#/${path}`);
  return {
    page,
    complaints: async () => {
      const width = await page.evaluate('document.documentElement.scrollWidth');
      if (width > phone.viewport.width) complaints.push(`the page is ${width} pixels wide`);
      const tree = await page.locator('body').ariaSnapshot();
      complaints.push(...tree.split('\n').filter((line) => unnamed.test(line)));
      if (!/- main:/.test(tree) || !/- heading "[^"]+" \[level=1\]/.test(tree)) complaints.push(tree);
      await page.evaluate(`${axeSource}; undefined`);
      for (const colorScheme of ['light', 'dark']) {
        await page.emulateMedia({ colorScheme });
        for (const { help, nodes } of await page.evaluate(findViolations)) {
          complaints.push(`${colorScheme}: ${help}: ${nodes.map(({ html }) => html.slice(0, 200)).join(' ')}`);
        }
      }
      return complaints;
    },
  };
}
