// What the package `flotilla` is made of: all packages and programs of the checkout. Manifests follow from that, and
// nothing else names the parts, so that a new one joins by `npm run relock`.
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

/** The folder of this package. */
export const home = dirname(fileURLToPath(import.meta.url));

/** Names of entries that are not those of their packages. */
const entryNames = { 'test-harness': 'test' };
/** Packages without an entry. What users may import of them is exported by other entries. */
const internalPackages = ['txn-format', 'mvcc', 'txn-client', 'collection', 'queue', 'archive', 'embedded'];
/** The programs that are libraries too, and so have entries. */
const importedPrograms = ['storage-node'];
/** What the declarations need, although no part depends on it. */
const typeLibraries = { '@types/node': '^26.6.13' };
/**
 * The libraries that users need not install, because the bundles hold all that is used of them. zod is bundled too, but users
 * need its types. The audit finds all of them among the dependencies of the parts.
 */
const notInstalled = [
  'aws4fetch',
  'cborg',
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
  // Bundlers take `module`, and Node takes `module-sync`, also for `require`. `assembly/entries.mjs` describes the files.
  const target = (path) => ({
    types: `${at}/${path}.d.ts`,
    module: `${at}/${path}.mjs`,
    'module-sync': `${at}/${path}.js`,
    require: `${at}/${path}.cjs`,
    default: `${at}/${path}.js`,
  });
  const entries = { '.': target('main/index') };
  const commands = {};
  for (const adapter of ['keyv', 'level']) entries[`./${adapter}`] = target(`main/${adapter}`);
  const dependencies = { ...typeLibraries };
  for (const { name, directory, manifest } of parts) {
    const isLibrary = directory.includes(join('packages', name)) && !internalPackages.includes(name);
    const hasEntries = isLibrary || importedPrograms.includes(name);
    for (const [subpath, { default: file }] of Object.entries(hasEntries ? manifest.exports : {})) {
      const entry = `./${entryNames[name] ?? name}${subpath.slice(1)}`;
      entries[entry] = target(`${name}/${file.slice(2, -3)}`);
    }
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
