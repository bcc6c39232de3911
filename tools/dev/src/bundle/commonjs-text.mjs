// Gives the text that a bundle of the package has as CommonJS. `packages/flotilla/assembly/commonjs.mjs` says why, and supplies the files
// that this text requires.
import { readFileSync } from 'node:fs';
import { transform } from 'esbuild';
import { bindingsOf, namedExport, namedImport } from './import-statements.mjs';

const exportList = /^export \{([^}]*)\};$/m;
const defaultImport = /^import ([\w$]+) from ("[^"]+");$/gm;
const unbundledImport = /\bimport\(\s*\/\* webpackIgnore: true \*\//g;
/** An import of a user's file. tsc wraps every specifier that is no literal in a call of its own. */
const fileImport = /\bimport\((?=__rewriteRelativeImportExtension\d*\(pathToFileURL\d*\()/g;

/** The names that a bundle exports while it is an ES module. */
export function exportsOf(bundle) {
  return bindingsOf(exportList.exec(readFileSync(bundle, 'utf8'))?.[1] ?? '').map(({ alias }) => alias);
}

/** Imports become `var`, since V8 would check at each use of a `const` that it has its value. */
export async function asCommonJs(bundle) {
  const text = readFileSync(bundle, 'utf8')
    .replace(namedImport, (_, list, from) => `var ${patternOf(list)} = require("${from}");`)
    .replace(defaultImport, 'var $1 = require($2);')
    .replace(unbundledImport, 'require("./unbundled.cjs")(')
    .replace(fileImport, 'require("./import-file.cjs")(')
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
  return code;
}

/** An ES module takes the other bundles whole, since Node does not find all names that CommonJS exports. */
export function asProgram(bundle) {
  return readFileSync(bundle, 'utf8')
    .replace(namedImport, (statement, list, from, at) =>
      from.startsWith('./') ? `import $bundle${at} from "${from}";\nvar ${patternOf(list)} = $bundle${at};` : statement,
    )
    .replace(/\bimport\("\.\/[^"]+"\)/g, '$&.then((bundle) => bundle.default)');
}

function patternOf(list) {
  const fields = bindingsOf(list).map(({ name, alias }) => `${name}: ${alias}`);
  return `{ ${fields.join(', ')} }`;
}
