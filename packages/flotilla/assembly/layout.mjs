// Where the built files of the checkout lie in the package. The folders of the parts keep their shape, because modules find threads, pages
// and manifests by it.
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join, relative, sep } from 'node:path';
import { home, partsOf } from '../parts.mjs';

export const dist = join(home, 'dist');
export const parts = partsOf();

/** The compiler's output for this package's own sources, which is not shipped. */
export const compiled = join(dist, 'compiled');

/** The folder of the bundles that all entries and servers share. */
export const bundleFolder = join(dist, 'bundle');

/** The folder of the files that check and prepare Node.js for an entry or a command. */
export const startupFolder = join(dist, 'runtime', 'startup');

/** The built module behind each name that a part may be imported by. */
export const modulesByName = new Map(
  parts.flatMap(({ directory, manifest }) =>
    Object.entries(manifest.exports ?? {})
      .filter(([, target]) => typeof target === 'object')
      .map(([subpath, target]) => [manifest.name + subpath.slice(1), join(directory, target.default)]),
  ),
);

const folders = [
  { built: compiled, shipped: join(dist, 'main') },
  ...parts.map(({ directory, name }) => ({ built: directory, shipped: join(dist, name) })),
];

/** The place in the package of a built file. */
export function shippedPath(file) {
  const { built, shipped } = folders.find((folder) => file.startsWith(folder.built + sep));
  return join(shipped, relative(built, file));
}

/** The built file that belongs at a place in the package. */
export function builtPath(file) {
  const { built, shipped } = folders.find((folder) => file.startsWith(folder.shipped + sep));
  return join(built, relative(shipped, file));
}

/** The specifier by which a module in `folder` imports `target`. */
export function specifierFrom(folder, target) {
  const path = relative(folder, target).split(sep).join('/');
  return path.startsWith('.') ? path : `./${path}`;
}

/** Writes a file, and makes its folder if need be. */
export function write(file, text) {
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, text);
}
