import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { root } from '../src/setup.mjs';
import { writePages } from '../src/site/pages.mjs';
import { manual, manualPages, sectionsOf } from '../src/site/sections.mjs';
import { brokenLinksIn } from './site-links.ts';

function folderWith(files: Record<string, string>): string {
  const folder = mkdtempSync(join(tmpdir(), 'flotilla-site-'));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), text);
  }
  return folder;
}

test('each page of the manual is listed once in the manual’s README.md', () => {
  const listed = sectionsOf(root).flatMap(({ groups }) => groups.flatMap(({ pages }) => pages));
  expect(listed.filter((page) => page.startsWith(`${manual}/`)).sort()).toEqual(manualPages(root));
});

test('leads links to the places of pages, pictures and code, and leaves code and other sites alone', () => {
  const untouched = '[web](https://example.org/a.md) [here](#top) `[span](no.md)`\n```js\ncalls[0](none);\n```\n';
  const checkout = folderWith({
    'README.md': `[\`a\`](${manual}/how-to/a.md#part) ![picture](art/p.svg)\n${untouched}`,
    [`${manual}/how-to/a.md`]: '[home](../../../../README.md) [code](../../examples/b.mjs)',
    'packages/flotilla/examples/b.mjs': 'const b = 1;\n',
    'art/p.svg': '<svg/>',
  });
  const output = folderWith({});
  writePages(checkout, ['README.md'], output);
  const read = (path: string): string => readFileSync(join(output, path), 'utf8');
  expect(read('index.md')).toBe(`[\`a\`](./how-to/a.md#part) ![picture](./source/art/p.svg)\n${untouched}`);
  expect(read('how-to/a.md')).toBe('[home](./../index.md) [code](./../source/packages/flotilla/examples/b.mjs.md)');
  expect(read('source/packages/flotilla/examples/b.mjs.md')).toContain('mjs\nconst b = 1;\n```');
  expect(read('source/art/p.svg')).toBe('<svg/>');
});

test('names the page that links to a missing file', () => {
  const checkout = folderWith({ 'README.md': '[gone](gone.md)' });
  expect(() => writePages(checkout, ['README.md'], folderWith({}))).toThrow('README.md links to gone.md');
});

test('the check of links finds a missing file, page or anchor, and a script of another site', () => {
  const site = folderWith({
    'index.html': '<a href="a/#b"></a><a href="/a/#c"></a><img src="d.svg"><a href="https://example.org"></a>',
    'f.html': '<div class="NotFound"></div>',
    'g.html': '<a href="f.html"></a>',
    'a/index.html': '<h2 id="b"></h2><a href="../"></a><script src="https://example.org/e.js"></script>',
  });
  expect(brokenLinksIn(site).sort()).toEqual([
    '/a/index.html: https://example.org/e.js needs the network',
    '/g.html: f.html shows "page not found"',
    '/index.html: /a/#c is no anchor',
    '/index.html: d.svg is no file',
  ]);
});
