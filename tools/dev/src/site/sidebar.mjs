// @ts-check
// The navigation, in the form that VitePress takes.
/** @import { Section } from './sections.mjs' */
import { placeOf, titleOf } from './pages.mjs';

/**
 * @typedef {{ text: string, link?: string, collapsed?: boolean, items?: Item[] }} Item
 * @typedef {{ title: string, kind?: number, path?: string, children?: ApiItem[] }} ApiItem An item of TypeDoc's navigation.
 */

/** TypeDoc's `ReflectionKind.Module`: an entry beside others, or the types that no entry exports. */
const moduleKind = 2;

/**
 * The sidebars of the manual and of the API reference, by the paths at which they show.
 * @param {string} root
 * @param {Section[]} sections
 * @param {ApiItem[]} api
 * @returns {Record<string, Item[]>}
 */
export function sidebarsOf(root, sections, api) {
  const apiIndex = { text: 'API reference', link: '/api/' };
  /** @param {string} path */
  const itemOf = (path) => ({ text: labelOf(titleOf(root, path)), link: `/${placeOf(path)}` });
  const ofManual = sections.map(({ title, groups }, position) => ({
    text: title,
    collapsed: position > 0,
    items: [
      ...(title === 'Reference' ? [apiIndex] : []),
      ...groups.flatMap(
        /** @returns {Item[]} */
        ({ title: text, pages }) => (text === undefined ? pages.map(itemOf) : [{ text, items: pages.map(itemOf) }]),
      ),
    ],
  }));
  return { '/': ofManual, '/api/': [apiIndex, ...api.map(apiItemOf)] };
}

/**
 * Every page holds its whole sidebar, so the hundreds of members of a module are listed only on the module's page.
 * @param {ApiItem} item
 * @returns {Item}
 */
function apiItemOf({ title, kind, path, children }) {
  return {
    text: labelOf(title),
    ...(path === undefined ? {} : { link: `/api/${path}` }),
    ...(children === undefined || kind === moduleKind ? {} : { collapsed: true, items: children.map(apiItemOf) }),
  };
}

/**
 * VitePress takes a label as HTML.
 * @param {string} heading
 */
function labelOf(heading) {
  return heading.replaceAll('`', '').replaceAll('&', '&amp;').replaceAll('<', '&lt;');
}
