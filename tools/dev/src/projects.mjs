// The projects of the workspace.
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from './setup.mjs';

/** Name and directory of every project whose manifest has the script `target`. */
export function projectsWith(target) {
  return ['packages', 'apps', 'tools', 'test']
    .flatMap((folder) => readdirSync(join(root, folder)).map((name) => join(root, folder, name)))
    .filter((directory) => existsSync(join(directory, 'package.json')))
    .flatMap((directory) => {
      const { name, scripts } = JSON.parse(readFileSync(join(directory, 'package.json'), 'utf8'));
      return scripts?.[target] === undefined ? [] : [{ name, directory }];
    });
}
