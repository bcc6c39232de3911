import { type InstalledPrograms, installedPrograms } from '@flotilla/test-harness';

/** The packed package, as the global setup of this test run has installed it. */
export interface InstalledPackage {
  /**
   * The project outside the checkout that has the package in `node_modules/flotilla`. All tests share the project, so a test writes its
   * files into a folder of its own there.
   */
  readonly directory: string;
  readonly programs: InstalledPrograms;
}

/**
 * The installed package of this test run.
 *
 * @throws when the tests were started without the configuration that installs the package.
 */
export function installedPackage(): InstalledPackage {
  const directory = process.env['FLOTILLA_INSTALLED_PROJECT'];
  if (directory === undefined) {
    throw new Error('the package is not installed; run `npx vitest run FILE` in test/e2e, without --config');
  }
  return { directory, programs: installedPrograms(directory) };
}
