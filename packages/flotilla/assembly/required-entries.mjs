// Writes what `require` gets for each entry: the ES module itself wherever `require` can load one, so that each class exists once.
import { cpSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { dist, specifierFrom, write } from './layout.mjs';

const loader = join(dist, 'bundle', 'load-as-commonjs.cjs');

/** Writes a CommonJS file beside each of `exported`, the files that the manifest exports. */
export function writeRequiredEntries(exported) {
  cpSync(new URL(basename(loader), import.meta.url), loader);
  for (const file of exported) {
    const text = `try {
  module.exports = require('./${basename(file)}');
} catch (error) {
  if (error.code !== 'ERR_REQUIRE_ESM' && error.name !== 'SyntaxError') throw error;
  module.exports = require('${specifierFrom(dirname(file), loader)}')(\`\${__dirname}/${basename(file)}\`);
}
`;
    write(file.replace(/\.js$/, '.cjs'), text);
  }
}
