// @ts-check
// Writes the API reference of the package `flotilla` as Markdown, from the doc comments of what it exports. The package has to be built.
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { root } from '../setup.mjs';
import { generated, generator, runGenerator } from './generator.mjs';

const home = join(root, 'packages', 'flotilla');

/**
 * @param {string} output The folder for the pages. It also gets `navigation.json`, which is TypeDoc's tree of them.
 * @param {{ allEntries: boolean }} options Whether to describe all entries of the package, or only the main one.
 */
export function writeApiReference(output, { allEntries }) {
  // One module for each entry, under the name by which programs import it.
  const modules = join(generated, 'entries');
  /** @type {{ exports: Record<string, { default: string }> }} */
  const { exports } = JSON.parse(readFileSync(join(home, 'package.json'), 'utf8'));
  rmSync(modules, { recursive: true, force: true });
  const entryPoints = Object.entries(exports)
    .filter(([name]) => (allEntries ? !name.endsWith('.json') : name === '.'))
    .map(([name, entry]) => writeModule(modules, name.replace('.', 'flotilla'), join(home, entry.default)));
  const compilerOptions = {
    module: 'nodenext',
    target: 'esnext',
    lib: ['esnext'],
    types: ['node'],
    strict: true,
    skipLibCheck: true,
    noEmit: true,
  };
  const settings = {
    name: 'API reference',
    entryPoints,
    tsconfig: join(modules, 'tsconfig.json'),
    plugin: ['typedoc-plugin-markdown', 'typedoc-plugin-missing-exports', join(generator, 'typedoc-plugin.mjs')],
    router: 'site',
    // Types that calls take or give, and that the entry does not export.
    internalModule: 'Further types',
    preservedTypeAnnotationTags: ['@throws'],
    out: output,
    navigationJson: join(output, 'navigation.json'),
    entryFileName: 'index',
    readme: join(generator, 'api-introduction.md'),
    mergeReadme: true,
    disableSources: true,
    excludePrivate: true,
    excludeExternals: true,
    skipErrorChecking: true,
    hidePageHeader: true,
    hideBreadcrumbs: true,
    pageTitleTemplates: { member: '{name}' },
    sanitizeComments: true,
    parametersFormat: 'table',
    validation: false,
    logLevel: 'Error',
  };
  writeFileSync(settings.tsconfig, JSON.stringify({ compilerOptions, include: ['.'] }));
  writeFileSync(join(modules, 'typedoc.json'), JSON.stringify(settings));
  runGenerator('typedoc', ['--options', join(modules, 'typedoc.json')]);
}

/**
 * @param {string} modules
 * @param {string} name
 * @param {string} target
 */
function writeModule(modules, name, target) {
  const file = join(modules, `${name}.ts`);
  mkdirSync(dirname(file), { recursive: true });
  const path = relative(dirname(file), target).replaceAll('\\', '/');
  writeFileSync(file, `/** @module ${name} */\nexport * from '${path}';\n`);
  return file;
}
