// Writes the small files that lead from a place in the package to a bundle. An entry has three:
//
//   NAME.mjs   passes the bundle's exports on. Bundlers take this file.
//   NAME.cjs   gets the exports from `bundle-loader.cjs`. Its `require` of NAME.mjs also shows tools which files the entry needs.
//   NAME.js    gives those exports to `import`.
import { readFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { bindingsOf } from '../../../tools/dev/src/bundle/import-statements.mjs';
import { specifierFrom, write } from './layout.mjs';

/** Writes an ES module that is nothing but another name of the bundle. */
export function writeAlias(place, bundle) {
  const from = specifierFrom(dirname(place), bundle);
  // `export *` leaves a default export out.
  const rest = exportsOf(bundle).includes('default') ? `export { default } from '${from}';\n` : '';
  write(place, `export * from '${from}';\n${rest}`);
}

/** Writes the three files of an entry, whose `place` ends with `.js`. */
export function writeEntry(place, bundle) {
  const folder = dirname(place);
  const stem = basename(place, '.js');
  const loader = specifierFrom(folder, join(dirname(bundle), 'bundle-loader.cjs'));
  writeAlias(join(folder, `${stem}.mjs`), bundle);
  write(
    join(folder, `${stem}.cjs`),
    `const loadEntry = require('${loader}');\nmodule.exports = loadEntry('./${basename(bundle)}', () => require('./${stem}.mjs'));\n`,
  );
  const names = exportsOf(bundle);
  // An entry without exports is the program of a thread. It shares nothing, and may await at its top level, which no script can.
  if (names.length === 0) return writeAlias(place, bundle);
  const lines = names.map((name) => `export ${name === 'default' ? name : `const ${name} =`} $entry.${name};\n`);
  write(place, `import $entry from './${stem}.cjs';\n${lines.join('')}`);
}

function exportsOf(bundle) {
  const [, list = ''] = /^export \{([^}]*)\};$/m.exec(readFileSync(bundle, 'utf8')) ?? [];
  return bindingsOf(list).map(({ alias }) => alias);
}
