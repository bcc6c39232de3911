// @ts-check
// Which page of the manual belongs to which section of the navigation.
import { readdirSync, readFileSync } from 'node:fs';
import { join, posix } from 'node:path';

export const manual = 'packages/flotilla/docs';
export const examples = 'packages/flotilla/examples';

/**
 * @typedef {object} Group
 * @property {string} [title] A group without a title stands directly in its section.
 * @property {string[]} pages Paths from the root of the checkout.
 * @typedef {{ title: string, groups: Group[] }} Section
 */

/**
 * The sections as the manual's index has them. A heading begins a section, and each item of its list is a group, whose title is bold.
 * @param {string} root
 * @returns {Section[]}
 */
export function sectionsOf(root) {
  const index = `${manual}/README.md`;
  /** @type {Record<string, { before?: Group[], after?: Group[] }>} What only the site lists. */
  const additions = {
    Start: { before: [{ pages: ['README.md', index] }] },
    'How-to': { after: [{ title: 'Examples', pages: filesIn(root, examples) }] },
  };
  const [, ...sections] = readFileSync(join(root, index), 'utf8').split(/^## /m);
  return sections.map((section) => {
    const [heading = '', ...items] = section.split(/^- /m);
    const title = heading.trim();
    const { before = [], after = [] } = additions[title] ?? {};
    return { title, groups: [...before, ...items.map(groupOf), ...after] };
  });
}

/**
 * @param {string} item
 * @returns {Group}
 */
function groupOf(item) {
  const title = /^\*\*(.+?):\*\*/.exec(item)?.[1];
  const pages = [...item.matchAll(/\]\(([^)]+)\)/g)].map(([, link]) => `${manual}/${link}`);
  return title === undefined ? { pages } : { title, pages };
}

/**
 * Every page in the folder of the manual.
 * @param {string} root
 */
export function manualPages(root) {
  return filesIn(root, manual).filter((path) => path.endsWith('.md'));
}

/**
 * @param {string} root
 * @param {string} folder
 * @returns {string[]}
 */
function filesIn(root, folder) {
  return readdirSync(join(root, folder), { withFileTypes: true })
    .flatMap((entry) => {
      const path = posix.join(folder, entry.name);
      return entry.isDirectory() ? filesIn(root, path) : [path];
    })
    .sort();
}
