import { fileURLToPath } from 'node:url';
import { installedPackage } from './installed-package.ts';

/** The entry points of the installed package's commands, and of the chaos test, which is not part of the package. */
export const programs = {
  ...installedPackage().programs,
  chaos: fileURLToPath(new URL('../../chaos/dist/main.js', import.meta.url)),
} as const;
