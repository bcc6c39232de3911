// @ts-check
// The programs that build the site. They have a manifest and a lockfile of their own, so that `npm start` does not install them, and
// because TypeDoc needs an older TypeScript than the checkout's.
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { root, run } from '../setup.mjs';

export const generator = join(root, 'tools', 'dev', 'site');
/** What a build writes for these programs to read. The pages have to lie below the generator, since they import its Vue. */
export const generated = join(generator, 'generated');

/** Installs the programs, unless those of this lockfile are installed. */
export function installGenerator() {
  const lock = readFileSync(join(generator, 'package-lock.json'), 'utf8');
  const stamp = join(generator, 'node_modules', '.flotilla-lock');
  if (existsSync(stamp) && readFileSync(stamp, 'utf8') === lock) return;
  process.stderr.write('Installing the generator of the site ...\n');
  run('npm', ['ci', '--prefix', generator, '--include=dev', '--ignore-scripts', '--no-audit'], { quiet: true });
  writeFileSync(stamp, lock);
}

/**
 * Runs one of the programs, and ends this process if the program fails.
 * @param {'typedoc' | 'vitepress'} name
 * @param {string[]} args
 */
export function runGenerator(name, args) {
  const folder = join(generator, 'node_modules', name);
  const { bin } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'));
  run(process.execPath, [join(folder, bin[name]), ...args], { quiet: true });
}
