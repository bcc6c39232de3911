// Puts the code of all entries and servers into `dist/bundle`, where each module exists once. At the place where an entry is
// looked for, the files of `commonjs.mjs` lead there.
import { readdirSync, readFileSync } from 'node:fs';
import { basename, dirname, join, relative, sep } from 'node:path';
import { writeBundles } from '../../../tools/dev/src/bundle/write-bundles.mjs';
import {
  builtPath,
  bundleFolder,
  compiled,
  dist,
  modulesByName,
  parts,
  shippedPath,
  specifierFrom,
  write,
} from './layout.mjs';

/** What the command loads from outside its own bundle for `flotilla console`. */
const consolePlace = join(dist, 'ctl', 'dist', 'directory-console.js');
/** What `open` loads by its name, to serve a database. */
const storageNode = modulesByName.get('@flotilla/storage-node');
/** What `connect` and `open` load, which comes in as few files as possible. */
const quick = ['index.js', 'open-alone.js'].map((name) => join(compiled, name));
/** The entries that are used without a database, and so must not get its code or its native libraries. */
const lean = [
  ...['client', 'discovery', 'protocol', 'raft', 'runtime', 'transaction'].map((name) =>
    join(compiled, 'entries', `${name}.js`),
  ),
  modulesByName.get('@flotilla/coordination/lease-thread'),
];

/**
 * Writes the code behind `exported`, the files that the manifest exports, and of all that the checkout starts from a bundle. Returns the
 * bundle that belongs at each place, and those bundles that are programs.
 */
export async function writeCode(exported) {
  const started = parts.flatMap(({ directory }) =>
    readdirSync(join(directory, 'dist'), { recursive: true })
      .filter((path) => path.endsWith('.bundle.js'))
      .map((path) => join(directory, 'dist', path)),
  );
  const moduleOf = (bundle) => bundle.replace(/\.bundle\.js$/, '.js');
  const threads = started.filter((bundle) => basename(bundle) === 'entry.bundle.js');
  const servers = started.filter((bundle) => !threads.includes(bundle));
  const modulesByPlace = new Map([
    ...exported.map((place) => [place, builtPath(place)]),
    ...servers.map((bundle) => [shippedPath(bundle), moduleOf(bundle)]),
    [join(dist, 'ctl', 'dist', 'flotilla-lease-thread.js'), modulesByName.get('@flotilla/coordination/lease-thread')],
    [consolePlace, builtPath(consolePlace)],
    [shippedPath(storageNode), storageNode],
    // The database of `flotilla shell`.
    [join(dist, 'ctl', 'dist', 'shell-scope.js'), join(compiled, 'shell-scope.js')],
  ]);
  await writeBundles({
    ...into(bundleFolder),
    entries: Object.fromEntries([...modulesByPlace.values()].sort().map((module) => [nameOf(module), module])),
    quick,
    lean,
  });
  // A node's thread shares no objects, and uses a small part of its modules. A bundle of its own leaves out the rest.
  for (const bundle of threads) {
    const entries = { 'entry.bundle': moduleOf(bundle) };
    await writeBundles({ ...into(dirname(shippedPath(bundle))), entries, isCompact: true });
  }
  for (const name of readdirSync(bundleFolder)) resolveUnbundled(join(bundleFolder, name));
  const bundleOf = (module) => join(bundleFolder, `${nameOf(module)}.js`);
  return {
    bundlesByPlace: new Map([...modulesByPlace].map(([place, module]) => [place, bundleOf(module)])),
    programs: [...servers.map(moduleOf), modulesByName.get('@flotilla/coordination/lease-thread')].map(bundleOf),
  };
}

function into(target) {
  // With a bare `import.meta.url`, the bundlers of users would take the path for a file that has to exist.
  const addressOf = (module) =>
    `new URL('${specifierFrom(target, shippedPath(module))}', String(import.meta.url)).href`;
  return { folder: target, addressOf };
}

function nameOf(module) {
  const steps = relative(dist, shippedPath(module)).replace(/\.js$/, '').split(sep);
  return steps.filter((step) => step !== 'dist' && step !== 'index').join('.');
}

/** `open` hides from all bundlers that it imports the storage node, so that the name is still in the bundle. */
function resolveUnbundled(file) {
  const text = readFileSync(file, 'utf8');
  const hidden = /(?<=loadUnbundled\(")@flotilla\/[^"]+/g;
  const resolved = text.replace(hidden, (name) => `./${nameOf(modulesByName.get(name))}.js`);
  if (resolved !== text) write(file, resolved);
}
