// Finds the links of a built site that lead nowhere.
import { readdirSync, readFileSync } from 'node:fs';
import { join, sep } from 'node:path';

const origin = 'http://site.invalid';

/** Each link, picture, script and style of the site that has no file or no anchor, and each resource that is loaded from another site. */
export function brokenLinksIn(folder: string): string[] {
  const files = new Set(
    readdirSync(folder, { encoding: 'utf8', recursive: true }).map((path) => `/${path.replaceAll(sep, '/')}`),
  );
  const pages = [...files]
    .filter((path) => path.endsWith('.html'))
    .map((path) => ({ path, html: readFileSync(join(folder, path), 'utf8') }));
  const anchors = new Map(
    pages.map(({ path, html }) => [path, new Set([...html.matchAll(/<[^<>]*\sid="([^"]*)"/g)].map(([, id]) => id))]),
  );
  const notFound = new Set(pages.filter(({ html }) => html.includes('class="NotFound"')).map(({ path }) => path));
  const flawOf = (page: string, element: string, link: string): string | undefined => {
    const url = new URL(link, origin + page);
    if (url.origin !== origin) return element === 'a' || url.protocol === 'data:' ? undefined : 'needs the network';
    const file = decodeURIComponent(url.pathname).replace(/\/$/, '/index.html');
    if (!files.has(file)) return 'is no file';
    if (notFound.has(file)) return 'shows "page not found"';
    const anchor = decodeURIComponent(url.hash.slice(1));
    return anchor === '' || anchors.get(file)?.has(anchor) === true ? undefined : 'is no anchor';
  };
  return pages.flatMap(({ path, html }) =>
    [...html.matchAll(/<(\w+)[^<>]*\s(?:href|src)="([^"]*)"/g)].flatMap(([, element = '', link = '']) => {
      const flaw = flawOf(path, element, link);
      return flaw === undefined ? [] : [`${path}: ${link} ${flaw}`];
    }),
  );
}
