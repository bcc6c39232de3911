// VitePress's settings. `npm run docs` first writes the pages and the sidebars into `../generated`.
import { readFileSync } from 'node:fs';
import { defineConfig } from 'vitepress';
import { search } from './search.mjs';

const sidebar = JSON.parse(readFileSync(new URL('../generated/sidebars.json', import.meta.url), 'utf8'));
const firstLinkOf = (item) => item.link ?? firstLinkOf(item.items[0]);

export default defineConfig({
  title: 'Flotilla',
  description: 'A replicated database for Node.js, with collections, indexes, transactions and job queues.',
  srcDir: 'generated/pages',
  cacheDir: 'generated/cache',
  head: [['link', { rel: 'icon', href: 'data:,' }]],
  // The sidebars go into one script, and not into every page.
  metaChunk: true,
  // Pages name the addresses at which a node of the reader's own serves.
  ignoreDeadLinks: 'localhostLinks',
  markdown: {
    // The anchors that a repository browser gives, which the links of the pages use.
    anchor: {
      slugify: (heading) =>
        heading
          .toLowerCase()
          .replace(/[^\p{L}\p{N} _-]/gu, '')
          .replaceAll(' ', '-'),
    },
    languageAlias: { mjs: 'js', mts: 'ts' },
    // Braces are text, as in plain Markdown: neither attributes nor expressions of Vue.
    attrs: { disable: true },
    config(markdown) {
      for (const name of ['text', 'code_inline']) {
        const render = markdown.renderer.rules[name];
        markdown.renderer.rules[name] = (...args) => render(...args).replaceAll('{{', '&#123;&#123;');
      }
    },
  },
  themeConfig: {
    nav: [
      ...sidebar['/'].slice(1, -1).map((section) => ({ text: section.text, link: firstLinkOf(section) })),
      { text: 'Reference', link: '/reference/configuration', activeMatch: '^/reference/' },
      { text: 'API', link: '/api/', activeMatch: '^/api/' },
    ],
    sidebar,
    outline: [2, 3],
    search,
  },
});
