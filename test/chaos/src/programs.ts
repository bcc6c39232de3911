import { createRequire } from 'node:module';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { installedPrograms } from '@flotilla/test-harness';

const project = process.env['FLOTILLA_INSTALLED_PROJECT'];

/** The programs under test: those of the package that is installed in the project `FLOTILLA_INSTALLED_PROJECT`, or the checkout's. */
export const programs =
  project === undefined
    ? {
        flotilla: pathOf('../../../tools/ctl/bin/flotilla.js'),
        node: pathOf('../../../apps/storage-node/bin/flotilla-node.js'),
        scheduler: pathOf('../../../apps/scheduler/bin/flotilla-scheduler.js'),
      }
    : installedPrograms(project);

/** The environment with which a child process finds the same package. */
export const packageEnvironment: Readonly<Record<string, string>> =
  project === undefined ? {} : { FLOTILLA_INSTALLED_PROJECT: project };

/** The package `flotilla` under test, from the same place as the programs. */
export function importPackage(): Promise<typeof import('flotilla')> {
  if (project === undefined) return import('flotilla');
  return import(pathToFileURL(createRequire(join(project, 'package.json')).resolve('flotilla')).href);
}

function pathOf(relative: string): string {
  return fileURLToPath(new URL(relative, import.meta.url));
}
