// Turns the bundles into CommonJS, which `import`, `require`, bundlers and Jest can all load, so that each class exists once for all of
// them. esbuild splits only ES modules. At each entry's place, NAME.js is an ES module and NAME.cjs is for `require`.
//
// Rejected: ES modules with a second build for Jest, which adds at least 4 MB to every installation. Also esbuild's own conversion of
// imports, which calls a getter at each use of a name from another bundle.
import { cpSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { asCommonJs, asProgram, exportsOf } from '../../../tools/dev/src/bundle/commonjs-text.mjs';
import { bundleFolder, specifierFrom, startupFolder, write } from './layout.mjs';

const manifest = { type: 'commonjs', imports: { '#address': { module: './address.mjs', default: './address.cjs' } } };
const nodeCheck = join(startupFolder, 'node-check.cjs');
const moduleCheck = join(startupFolder, 'module-check.mjs');
const noFastApiCalls = join(startupFolder, 'no-fast-api-calls.cjs');
const hiddenGlobals = join(bundleFolder, 'hidden-globals.cjs');

/**
 * Converts the bundles, and writes the files that lead to them. `bundlesByPlace` maps places in the package to bundles. The places in
 * `required` get a file for `require` too. The bundles in `programs` await at their top level, and so stay ES modules.
 */
export async function writeCommonJs({ bundlesByPlace, programs }, required) {
  for (const [place, bundle] of bundlesByPlace) {
    if (programs.includes(bundle)) writeProgram(place, bundle);
    else writeEntry(place, bundle, required.includes(place));
  }
  const bundles = readdirSync(bundleFolder)
    .filter((name) => name.endsWith('.js'))
    .map((name) => join(bundleFolder, name));
  const libraries = bundles.filter((bundle) => !programs.includes(bundle));
  await Promise.all(libraries.map(async (bundle) => write(bundle, await asCommonJs(bundle))));
  for (const program of programs) {
    write(moduleOf(program), asProgram(program));
    rmSync(program);
  }
  cpSync(new URL('beside-bundles', import.meta.url), bundleFolder, { recursive: true });
  write(join(bundleFolder, 'package.json'), `${JSON.stringify(manifest)}\n`);
}

function writeProgram(place, bundle) {
  const specifiers = [moduleCheck, noFastApiCalls, moduleOf(bundle)].map((file) => specifierFrom(dirname(place), file));
  write(place, specifiers.map((specifier) => `import '${specifier}';\n`).join(''));
}

function writeEntry(place, bundle, isRequired) {
  const from = (file) => specifierFrom(dirname(place), file);
  // The line itself spares each program the loading of one more file.
  const noFastApiCallsCode = readFileSync(noFastApiCalls, 'utf8').replace(/^\/\/.*\n/gm, '');
  const lines = exportsOf(bundle).map(
    (alias) => `export ${alias === 'default' ? alias : `const ${alias} =`} $bundle.${alias};\n`,
  );
  write(
    place,
    `import '${from(moduleCheck)}';
import '${from(hiddenGlobals)}';
import $bundle from '${from(bundle)}';
${noFastApiCallsCode}${lines.join('')}`,
  );
  if (!isRequired) return;
  // Only this copy has `__esModule`, because tools such as tsx disagree with Node on the default import of an object with that mark.
  write(
    place.replace(/\.js$/, '.cjs'),
    `require('${from(nodeCheck)}').checkNode();
require('${from(hiddenGlobals)}');
module.exports = Object.defineProperty({ ...require('${from(bundle)}') }, '__esModule', { value: true });
${noFastApiCallsCode}`,
  );
}

function moduleOf(program) {
  return program.replace(/\.js$/, '.mjs');
}
