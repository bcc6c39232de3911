// Puts the built parts into `dist`, so that the package stands alone.
import { chmodSync, cpSync, existsSync, globSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { carryLibraries } from './assembly/carried-libraries.mjs';
import { writeCode } from './assembly/code.mjs';
import { writeCommonJs } from './assembly/commonjs.mjs';
import { writeDeclarations } from './assembly/declarations.mjs';
import { compiled, dist, parts, specifierFrom, startupFolder, write } from './assembly/layout.mjs';
import { derivedFields, home, readManifest } from './parts.mjs';

checkManifest();
for (const path of readdirSync(dist).map((name) => join(dist, name))) {
  if (path !== compiled) rmSync(path, { recursive: true });
}
const targets = Object.values(readManifest(home).exports).filter((target) => typeof target === 'object');
const exported = targets.map((target) => join(home, target.default));
const required = targets.filter((target) => 'require' in target).map((target) => join(home, target.default));
for (const part of parts) copyFiles(part);
const bundles = await writeCode(exported);
await carryLibraries();
await writeCommonJs(bundles, required);
writeDeclarations(exported);
for (const { name, manifest } of parts) {
  for (const [command, program] of Object.entries(manifest.bin ?? {})) writeCommand(command, join(name, program));
}

function checkManifest() {
  const manifest = readManifest(home);
  for (const [field, wanted] of Object.entries(derivedFields(parts, './dist'))) {
    if (JSON.stringify(manifest[field]) === JSON.stringify(wanted)) continue;
    process.stderr.write(`packages/flotilla/package.json: ${field} does not fit the parts; run \`npm run relock\`\n`);
    process.exit(1);
  }
}

/** Copies what a part has beside its modules: its version, its commands, its startup files, its pages, and a bundle that it has made itself. */
function copyFiles({ name, directory, manifest: { version, type } }) {
  write(join(dist, name, 'package.json'), `${JSON.stringify({ version, type })}\n`);
  for (const folder of ['bin', 'startup', 'page', 'dist/page', 'dist/bundle']) {
    if (!existsSync(join(directory, folder))) continue;
    const filter = (path) => !path.endsWith('.map');
    cpSync(join(directory, folder), join(dist, name, folder), { recursive: true, filter });
  }
  for (const file of globSync('bin/*.js', { cwd: join(dist, name) })) resolveStartupFiles(join(dist, name, file));
}

/** In the package, a part cannot be found by its name. */
function resolveStartupFiles(file) {
  const folder = specifierFrom(dirname(file), startupFolder);
  write(file, readFileSync(file, 'utf8').replaceAll('@flotilla/runtime/startup', folder));
}

/** Commands are CommonJS, which Node starts faster; a program that is a module comes by `import`. */
function writeCommand(command, program) {
  const file = join(dist, 'bin', `${command}.js`);
  const manifest = join(dist, dirname(program), 'package.json');
  const isCommonJs = existsSync(manifest) && JSON.parse(readFileSync(manifest, 'utf8')).type === 'commonjs';
  write(join(dirname(file), 'package.json'), `${JSON.stringify({ type: 'commonjs' })}\n`);
  const load = isCommonJs ? 'require' : 'import';
  const from = (path) => specifierFrom(dirname(file), join(dist, path));
  const first = ['runtime/startup/command-check.cjs', 'ctl/bin/compile-cache.cjs'].map(
    (path) => `require('${from(path)}');\n`,
  );
  write(file, `#!/usr/bin/env node\n${first.join('')}${load}('${from(program)}');\n`);
  chmodSync(file, 0o755);
}
