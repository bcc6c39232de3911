// Puts fastify and the logger's printer into `dist/libraries`, as one file each. Installed by npm they would be about fifty packages,
// which most programs never load.
import { readdirSync, readFileSync } from 'node:fs';
import { createRequire, isBuiltin } from 'node:module';
import { dirname, join } from 'node:path';
import { writeLicences } from '../../../tools/dev/src/bundle/licences.mjs';
import { bundleWholeLibrary } from '../../../tools/dev/src/bundle/whole-library.mjs';
import { compiled, dist, specifierFrom, write } from './layout.mjs';

const folder = join(dist, 'libraries');
const require = createRequire(import.meta.url);
const libraries = { fastify: join(folder, 'fastify.cjs'), 'pino-pretty': join(folder, 'pino-pretty.cjs') };

/** The module from which the package's declarations take the types of fastify. */
export const fastifyTypes = join(folder, 'fastify.js');

/** Writes the libraries, and leads the code in `dist` to them. */
export async function carryLibraries() {
  const bundles = Object.entries(libraries).map(([name, file]) => bundleWholeLibrary(require.resolve(name), file));
  writeLicences(folder, await Promise.all(bundles));
  writeFastifyTypes();
  const files = readdirSync(dist, { recursive: true }).map((path) => join(dist, path));
  for (const file of files) {
    if (/\.c?js$/.test(file) && !file.startsWith(folder) && !file.startsWith(compiled)) redirect(file);
  }
}

function redirect(file) {
  const text = readFileSync(file, 'utf8');
  const redirected = text.replace(/(?<= from "|\(")(fastify|pino-pretty)(?=")/g, (name) =>
    specifierFrom(dirname(file), libraries[name]),
  );
  if (redirected !== text) write(file, redirected);
}

/** The compiler takes the first target that it finds. So a program with its own fastify keeps those types, and what its plugins add to them. */
function writeFastifyTypes() {
  const copy = copyDeclarations(declarationOf('fastify', import.meta.url), new Map());
  const manifest = { type: 'module', imports: { '#fastify': ['fastify', specifierFrom(folder, copy)] } };
  write(join(folder, 'package.json'), `${JSON.stringify(manifest)}\n`);
  write(join(folder, 'fastify.d.ts'), "export type { FastifyInstance, FastifyRequest } from '#fastify';\n");
}

/** Copies a declaration file and all that it imports. Returns the path by which the copy is imported. */
function copyDeclarations(file, copies) {
  if (copies.has(file)) return copies.get(file);
  const stem = join(folder, 'types', file.replace(/^.*node_modules|\.d\.ts$/g, ''));
  copies.set(file, `${stem}.cjs`);
  const specifiers = /(?<=^(?:import|export|\}).* from ['"]|\bimport\(['"])[^'"]+/gm;
  const text = readFileSync(file, 'utf8').replace(specifiers, (specifier) => {
    if (isBuiltin(specifier) || specifier === 'pino') return specifier;
    return specifierFrom(dirname(stem), copyDeclarations(declarationOf(specifier, file), copies));
  });
  write(`${stem}.d.cts`, text);
  return copies.get(file);
}

function declarationOf(specifier, importer) {
  const load = createRequire(importer);
  const isPackage = /^(@[^/]+\/)?[^./]+$/.test(specifier);
  if (isPackage) return load.resolve(`${specifier}/${load(`${specifier}/package.json`).types}`);
  try {
    return load.resolve(`${specifier}.d.ts`);
  } catch {
    return load.resolve(`${specifier}/index.d.ts`);
  }
}
