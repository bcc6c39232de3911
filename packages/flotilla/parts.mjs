// What the package `flotilla` is made of: all packages and programs of the checkout. Manifests follow from that, and
// nothing else names the parts, so that a new one joins by `npm run relock`.
import { existsSync, globSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

/** The folder of this package. */
export const home = dirname(fileURLToPath(import.meta.url));

/** The program of a thread, which exports nothing and awaits at its top level. */
const leaseThread = 'coordination/dist/session/worker/entry';
/** The entries beside those of `src/entries`, with their places in `dist`. */
const otherEntries = {
  '.': 'main/index',
  './keyv': 'main/keyv',
  './level': 'main/level',
  './coordination/lease-thread': leaseThread,
};
/** What the declarations need, although no part depends on it. */
const typeLibraries = { '@types/node': '^26.6.13' };
/**
 * The libraries that users need not install, because the bundles hold all that is used of them. zod is bundled too, but users
 * need its types. The audit finds all of them among the dependencies of the parts.
 */
const notInstalled = [
  'aws4fetch',
  'cborg',
  'commander',
  'croner',
  'fastify',
  'light-my-request',
  'pino-pretty',
  'protobufjs',
  'pure-rand',
  'snappyjs',
  'tinyqueue',
];
/**
 * The libraries of the adapters, which users bring. The store for Keyv imports nothing of it, and with a narrower range npm would refuse
 * the whole package in a project that has another Keyv.
 */
const peers = { 'abstract-level': '^3.1.0', keyv: '*' };

export function readManifest(directory) {
  return JSON.parse(readFileSync(join(directory, 'package.json'), 'utf8'));
}

/** Every part: its name without the scope, its folder, its manifest. */
export function partsOf() {
  const folders = ['packages', 'apps'].flatMap((folder) => {
    return readdirSync(join(home, '../..', folder)).map((name) => join(home, '../..', folder, name));
  });
  return folders
    .filter((directory) => existsSync(join(directory, 'package.json')) && directory !== home)
    .map((directory) => ({ directory, manifest: readManifest(directory) }))
    .map((part) => ({ ...part, name: part.manifest.name.replace('@flotilla/', '') }))
    .sort((a, b) => (a.name < b.name ? -1 : 1));
}

/** The fields of the manifest that follow from the parts; `at` is the folder of `dist` from the manifest's own. */
export function derivedFields(parts, at) {
  // `assembly/commonjs.mjs` describes the files.
  const target = (path) => ({
    types: `${at}/${path}.d.ts`,
    ...(path !== leaseThread && { require: `${at}/${path}.cjs` }),
    default: `${at}/${path}.js`,
  });
  const listed = globSync('**/*.ts', { cwd: join(home, 'src', 'entries') })
    .map((file) => file.slice(0, -'.ts'.length).replaceAll('\\', '/'))
    .map((name) => [`./${name}`, `main/entries/${name}`]);
  const entries = Object.fromEntries(
    [...Object.entries(otherEntries), ...listed].map(([name, path]) => [name, target(path)]),
  );
  const commands = {};
  const dependencies = { ...typeLibraries };
  for (const { name, manifest } of parts) {
    for (const command of Object.keys(manifest.bin ?? {})) commands[command] = `${at}/bin/${command}.js`;
    // The command is a bundle, which holds all that it needs beyond other parts.
    if (name === 'ctl') continue;
    for (const [library, version] of Object.entries(manifest.dependencies ?? {})) {
      if (!library.startsWith('@flotilla/') && !notInstalled.includes(library)) dependencies[library] = version;
    }
  }
  const sorted = (fields) => Object.fromEntries(Object.entries(fields).sort(([a], [b]) => (a < b ? -1 : 1)));
  return {
    bin: sorted(commands),
    exports: { ...sorted(entries), './package.json': './package.json' },
    dependencies: sorted(dependencies),
    peerDependencies: peers,
    peerDependenciesMeta: Object.fromEntries(Object.keys(peers).map((library) => [library, { optional: true }])),
  };
}
