import { join } from 'node:path';
import { installedPackage } from './installed-package.ts';

/** The path of an example program in the installed package. */
export function installedExample(name: string): string {
  return join(installedPackage().directory, 'node_modules', 'flotilla', 'examples', `${name}.mjs`);
}
