// @ts-check
// Copies the Markdown to its places in the site, and leads its links there. The originals keep the links that work in a repository.
import { copyFileSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join, posix } from 'node:path';
import { examples, manual } from './sections.mjs';

const picture = /\.(svg|png|webp|jpg)$/;
/** A block of code, a span of code, or the target of a link into the checkout. Only the last has a group. */
const codeOrLink = /^ *```[\s\S]*?^ *```|`[^`\n]*`|\]\((?![a-z]+:|#)([^)\s#]+)/gm;

/**
 * The path of a file of the checkout among the sources of the site. A file of code gets a page that shows it.
 * @param {string} path
 */
export function placeOf(path) {
  if (path === 'README.md') return 'index.md';
  const place = path.startsWith(`${manual}/`) ? posix.relative(manual, path) : `source/${path}`;
  // VitePress's router does not find the page of `NAME.html.md`.
  return picture.test(path) || path.endsWith('.md') ? place : `${place.replace(/\.html$/, '-html')}.md`;
}

/**
 * The first heading of a page, or the name of a file of code.
 * @param {string} root
 * @param {string} path
 */
export function titleOf(root, path) {
  if (!path.endsWith('.md')) return path.startsWith(`${examples}/`) ? posix.relative(examples, path) : path;
  const title = /^# (.+)/m.exec(readFileSync(join(root, path), 'utf8'))?.[1];
  if (title === undefined) throw new Error(`${path} has no heading`);
  return title;
}

/**
 * Writes the pages, and every file that their links lead to.
 * @param {string} root
 * @param {string[]} pages
 * @param {string} output
 */
export function writePages(root, pages, output) {
  const paths = new Set(pages);
  // The loop also visits the paths that it adds.
  for (const path of paths) {
    const target = join(output, placeOf(path));
    mkdirSync(dirname(target), { recursive: true });
    if (picture.test(path)) {
      copyFileSync(join(root, path), target);
      continue;
    }
    const text = readFileSync(join(root, path), 'utf8');
    /** @type {(match: string, link: string | undefined) => string} */
    const follow = (match, link) => {
      if (link === undefined) return match;
      const file = posix.join(posix.dirname(path), link);
      // `npm run manual` keeps a copy of the changelog in the manual.
      const linked = file === 'CHANGELOG.md' ? `${manual}/changelog.md` : file;
      if (!existsSync(join(root, linked))) throw new Error(`${path} links to ${link}, which is no file`);
      paths.add(linked);
      return `](./${posix.relative(posix.dirname(placeOf(path)), placeOf(linked))}`;
    };
    writeFileSync(target, path.endsWith('.md') ? text.replace(codeOrLink, follow) : listingOf(root, path, text));
  }
}

/**
 * @param {string} root
 * @param {string} path
 * @param {string} code
 */
function listingOf(root, path, code) {
  const fence = '`'.repeat(8);
  const block = `${fence}${posix.extname(path).slice(1)}\n${code.trimEnd()}\n${fence}`;
  return `---\nsearch: false\naside: false\n---\n\n# ${titleOf(root, path)}\n\nThis is the file \`${path}\`.\n\n${block}\n`;
}
