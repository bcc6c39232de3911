import { createRequire } from 'node:module';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';

/** The project in which the package under test is installed; `undefined` for the checkout's own build. */
export const project = process.env['FLOTILLA_INSTALLED_PROJECT'];

/** The environment with which a child process finds the same package. */
export const packageEnvironment: Readonly<Record<string, string>> =
  project === undefined ? {} : { FLOTILLA_INSTALLED_PROJECT: project };

/** Loads the package `flotilla` under test. */
export function importPackage(): Promise<typeof import('flotilla')> {
  if (project === undefined) return import('flotilla');
  return import(pathToFileURL(createRequire(join(project, 'package.json')).resolve('flotilla')).href);
}
