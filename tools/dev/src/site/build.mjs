// @ts-check
// Builds the site from the manual and from the declarations of the package `flotilla`, which has to be built.
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../setup.mjs';
import { writeApiReference } from './api-reference.mjs';
import { generated, generator, installGenerator, runGenerator } from './generator.mjs';
import { writePages } from './pages.mjs';
import { sectionsOf } from './sections.mjs';
import { sidebarsOf } from './sidebar.mjs';

/**
 * @param {string} output The folder for the site, which is emptied first.
 * @param {{ allEntries: boolean }} options
 */
export function buildSite(output, options) {
  installGenerator();
  process.stderr.write('Building the site ...\n');
  rmSync(generated, { recursive: true, force: true });
  const sources = join(generated, 'pages');
  const sections = sectionsOf(root);
  const pages = sections.flatMap(({ groups }) => groups.flatMap((group) => group.pages));
  writePages(root, pages, sources);
  writeApiReference(join(sources, 'api'), options);
  const api = JSON.parse(readFileSync(join(sources, 'api', 'navigation.json'), 'utf8'));
  writeFileSync(join(generated, 'sidebars.json'), JSON.stringify(sidebarsOf(root, sections, api)));
  runGenerator('vitepress', ['build', generator, '--outDir', output]);
}
