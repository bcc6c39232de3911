import { fileURLToPath } from 'node:url';
import { installedPrograms } from '@flotilla/test-harness';
import { project } from './package-under-test.ts';

/** The programs under test: those of the package that is installed in the project `FLOTILLA_INSTALLED_PROJECT`, or the checkout's. */
export const programs =
  project === undefined
    ? {
        flotilla: pathOf('../../../apps/cli/bin/flotilla.js'),
        node: pathOf('../../../apps/storage-node/bin/flotilla-node.js'),
        scheduler: pathOf('../../../apps/scheduler/bin/flotilla-scheduler.js'),
      }
    : installedPrograms(project);

function pathOf(relative: string): string {
  return fileURLToPath(new URL(relative, import.meta.url));
}
