import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ClusterBenchParts } from './cluster/system.ts';

/**
 * Installs packages for one run, and returns their project, or `none` if npm could not. The peers are no dependencies of the checkout,
 * since everybody who installs Flotilla from its repository would fetch them.
 */
export function installPeers(
  { note, workshop }: ClusterBenchParts,
  versions: Readonly<Record<string, string>>,
): string {
  const project = workshop.directoryOf('peers');
  note(`installing ${JSON.stringify(versions)}`);
  writeFileSync(join(project, 'package.json'), JSON.stringify({ dependencies: versions }));
  const command = 'npm install --prefix . --ignore-scripts --no-audit --no-fund';
  const { status, stderr } = spawnSync(command, { cwd: project, shell: true, encoding: 'utf8' });
  if (status === 0) return project;
  note(`${Object.keys(versions).join(' and ')} are left out, because npm could not install them:\n${stderr}`);
  return 'none';
}
