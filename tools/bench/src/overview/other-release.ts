import { cpSync, existsSync, symlinkSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { ownPrograms } from '../cluster/child.ts';
import { UsageError } from '../cluster/options.ts';
import type { Workshop } from '../cluster/workshop.ts';

/**
 * Copies the load generators to a directory in which they find the `flotilla` of `project`, as do the nodes, and returns that directory.
 *
 * @throws {UsageError} if the project has no `flotilla`.
 */
export function programsWithReleaseOf(project: string, workshop: Workshop): string {
  const modules = resolve(project, 'node_modules');
  if (!existsSync(join(modules, 'flotilla'))) throw new UsageError(`--beside: flotilla is not installed in ${project}`);
  const directory = workshop.directoryOf('other-release');
  cpSync(ownPrograms, directory, { recursive: true });
  writeFileSync(join(directory, 'package.json'), JSON.stringify({ type: 'module' }));
  symlinkSync(modules, join(directory, 'node_modules'), 'junction');
  return directory;
}
