// Writes the small files that lead from a place in the package to a bundle. An entry has four:
//
//   NAME.mjs        passes the bundle's exports on. Bundlers take this file.
//   NAME.load.cjs   gets the exports from `bundle-loader.cjs`. Its `require` of NAME.mjs also shows tools which files the entry needs.
//   NAME.js         has those exports as its own. Node takes this file.
//   NAME.cjs        is for a `require` that may be unable to load ES modules, such as Jest's.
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

/** Writes the files of an entry, whose `place` ends with `.js`. */
export function writeEntry(place, bundle) {
  const folder = dirname(place);
  const stem = basename(place, '.js');
  const loader = specifierFrom(folder, join(dirname(bundle), 'bundle-loader.cjs'));
  writeAlias(join(folder, `${stem}.mjs`), bundle);
  // The exports lie in a field, because tools such as tsx disagree with Node on the default import of an object with `__esModule`.
  write(
    join(folder, `${stem}.load.cjs`),
    `exports.entry = require('${loader}')('./${basename(bundle)}', () => require('./${stem}.mjs'));\n`,
  );
  write(join(folder, `${stem}.cjs`), requiringText(stem));
  const names = exportsOf(bundle);
  // An entry without exports is the program of a thread. It shares nothing, and may await at its top level, which no script can.
  if (names.length === 0) return writeAlias(place, bundle);
  const lines = names.map((name) => `export ${name === 'default' ? name : `const ${name} =`} $loaded.entry.${name};\n`);
  write(place, `import $loaded from './${stem}.load.cjs';\n${lines.join('')}`);
}

/** This tries NAME.js first, so that a tool which traces a program's `require` also finds the file that Node will take. */
function requiringText(stem) {
  return `try {
  module.exports = require('./${stem}.js');
} catch (error) {
  if (error.code !== 'ERR_REQUIRE_ESM' && error.name !== 'SyntaxError') throw error;
  module.exports = require('./${stem}.load.cjs').entry;
}
`;
}

function exportsOf(bundle) {
  const [, list = ''] = /^export \{([^}]*)\};$/m.exec(readFileSync(bundle, 'utf8')) ?? [];
  return bindingsOf(list).map(({ alias }) => alias);
}
