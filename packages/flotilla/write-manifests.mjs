// Writes what follows from the parts into the manifest of this package, and into that of the checkout: `npm install` takes the latter for
// the package when it is given a repository or a folder. Part of `npm run relock`.
import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join, relative, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { derivedFields, home, partsOf, readManifest } from './parts.mjs';

const parts = partsOf();
const devDependencies = Object.fromEntries(parts.map(({ manifest }) => [manifest.name, manifest.version]));
writeJson(join(home, 'package.json'), { ...readManifest(home), devDependencies });
const references = parts.map(({ directory }) => ({ path: relative(home, directory).split(sep).join('/') }));
writeJson(join(home, 'tsconfig.json'), {
  ...JSON.parse(readFileSync(join(home, 'tsconfig.json'), 'utf8')),
  references,
});
// Biome keeps short lists on one line, except in manifests.
const biome = fileURLToPath(import.meta.resolve('@biomejs/biome/bin/biome'));
execFileSync(process.execPath, [biome, 'format', '--write', 'tsconfig.json'], { cwd: home });
for (const [directory, at] of [
  [home, './dist'],
  [join(home, '../..'), './packages/flotilla/dist'],
]) {
  writeJson(join(directory, 'package.json'), { ...readManifest(directory), ...derivedFields(parts, at) });
}

function writeJson(path, content) {
  writeFileSync(path, `${JSON.stringify(content, undefined, 2)}\n`);
}
