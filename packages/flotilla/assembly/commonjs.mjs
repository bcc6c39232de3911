// Turns the bundles into CommonJS, which `import`, `require`, bundlers and Jest can all load, so that each class exists once for all of
// them. esbuild splits only ES modules. At each entry's place, NAME.js is an ES module and NAME.cjs is for `require`.
//
// Rejected: ES modules with a second build for Jest, which adds at least 4 MB to every installation. Also esbuild's own conversion of
// imports, which calls a getter at each use of a name from another bundle.
import { cpSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { transform } from 'esbuild';
import { bindingsOf, namedExport, namedImport } from '../../../tools/dev/src/bundle/import-statements.mjs';
import { bundleFolder, specifierFrom, write } from './layout.mjs';

const manifest = { type: 'commonjs', imports: { '#address': { module: './address.mjs', default: './address.cjs' } } };
const exportList = /^export \{([^}]*)\};$/m;
const defaultImport = /^import ([\w$]+) from ("[^"]+");$/gm;
const unbundledImport = /\bimport\(\s*\/\* webpackIgnore: true \*\//g;

/**
 * Converts the bundles, and writes the files that lead to them. `bundlesByPlace` maps places in the package to bundles. The places in
 * `required` get a file for `require` too. The bundles in `programs` await at their top level, and so stay ES modules.
 */
export async function writeCommonJs({ bundlesByPlace, programs }, required) {
  for (const [place, bundle] of bundlesByPlace) {
    if (programs.includes(bundle)) write(place, `import '${specifierFrom(dirname(place), moduleOf(bundle))}';\n`);
    else writeEntry(place, bundle, required.includes(place));
  }
  const bundles = readdirSync(bundleFolder)
    .filter((name) => name.endsWith('.js'))
    .map((name) => join(bundleFolder, name));
  await Promise.all(bundles.map((bundle) => (programs.includes(bundle) ? convertProgram : convert)(bundle)));
  cpSync(new URL('beside-bundles', import.meta.url), bundleFolder, { recursive: true });
  write(join(bundleFolder, 'package.json'), `${JSON.stringify(manifest)}\n`);
}

function writeEntry(place, bundle, isRequired) {
  const from = (file) => specifierFrom(dirname(place), file);
  const globals = from(join(bundleFolder, 'hidden-globals.cjs'));
  const lines = bindingsOf(exportList.exec(readFileSync(bundle, 'utf8'))?.[1] ?? '').map(
    ({ alias }) => `export ${alias === 'default' ? alias : `const ${alias} =`} $bundle.${alias};\n`,
  );
  write(place, `import '${globals}';\nimport $bundle from '${from(bundle)}';\n${lines.join('')}`);
  if (!isRequired) return;
  // Only this copy has `__esModule`, because tools such as tsx disagree with Node on the default import of an object with that mark.
  write(
    place.replace(/\.js$/, '.cjs'),
    `require('${globals}');
module.exports = Object.defineProperty({ ...require('${from(bundle)}') }, '__esModule', { value: true });\n`,
  );
}

/** Imports become `var`, since V8 would check at each use of a `const` that it has its value. */
async function convert(bundle) {
  const text = readFileSync(bundle, 'utf8')
    .replace(namedImport, (_, list, from) => `var ${patternOf(list)} = require("${from}");`)
    .replace(defaultImport, 'var $1 = require($2);')
    .replace(unbundledImport, 'require("./unbundled.cjs")(')
    .replace(exportList, (_, list) => {
      const fields = bindingsOf(list).map(({ name, alias }) => `${alias}: ${name}`);
      return `module.exports = { ${fields.join(', ')} };`;
    });
  if (text.search(namedExport) >= 0) throw new Error(`${bundle} passes on the exports of a library`);
  const address = text.includes('import.meta.url') ? ' const bundleUrl = require("#address").url;' : '';
  const { code } = await transform(text, {
    format: 'cjs',
    supported: { 'dynamic-import': false },
    define: { 'import.meta.url': 'bundleUrl' },
    banner: `"use strict";${address}`,
    // White space is a fifth of what a program loads. Names stay, for stack traces.
    minifyWhitespace: true,
    lineLimit: 200,
  });
  write(bundle, code);
}

/** An ES module takes the other bundles whole, since Node does not find all names that CommonJS exports. */
function convertProgram(bundle) {
  const text = readFileSync(bundle, 'utf8')
    .replace(namedImport, (statement, list, from, at) =>
      from.startsWith('./') ? `import $bundle${at} from "${from}";\nvar ${patternOf(list)} = $bundle${at};` : statement,
    )
    .replace(/\bimport\("\.\/[^"]+"\)/g, '$&.then((bundle) => bundle.default)');
  rmSync(bundle);
  write(moduleOf(bundle), text);
}

function patternOf(list) {
  const fields = bindingsOf(list).map(({ name, alias }) => `${name}: ${alias}`);
  return `{ ${fields.join(', ')} }`;
}

function moduleOf(program) {
  return program.replace(/\.js$/, '.mjs');
}
