// `bundle.mjs dist/NAME.js ...`, run in a package's folder: writes each entry of a program or thread, with the modules that it uses, into
// `dist/NAME.bundle.js`. Finding and loading a thousand modules one by one would be most of a start, and each thread would do it again.
import { readFileSync } from 'node:fs';
import { basename, dirname, join, relative, resolve, sep } from 'node:path';
import { writeBundles } from './bundle/write-bundles.mjs';

for (const entry of process.argv.slice(2)) {
  const folder = dirname(resolve(entry));
  await writeBundles({
    entries: { [`${basename(entry, '.js')}.bundle`]: resolve(entry) },
    folder,
    addressOf: (module) => addressOf(module, folder),
  });
}

/** An expression for a built module's address. Another package is found by its name, since it may be installed anywhere. */
function addressOf(module, bundleFolder) {
  const home = module.slice(0, module.lastIndexOf(`${sep}dist${sep}`));
  const from = (folder) => JSON.stringify(`./${relative(folder, module).split(sep).join('/')}`);
  if (home === process.cwd()) return `new URL(${from(bundleFolder)}, import.meta.url).href`;
  const { name } = JSON.parse(readFileSync(join(home, 'package.json'), 'utf8'));
  return `new URL(${from(join(home, 'dist'))}, import.meta.resolve('${name}')).href`;
}
