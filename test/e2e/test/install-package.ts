import { existsSync } from 'node:fs';
import { mkdir, readFile, rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { InstalledProject } from '../../../packages/flotilla/test/install/installed-project.ts';

/**
 * The global setup: packs the built package and installs it outside the checkout, once for the whole run. A project that
 * `FLOTILLA_INSTALLED_PROJECT` names already is used as it is.
 */
export default async function installPackage(): Promise<(() => Promise<void>) | undefined> {
  if (process.env['FLOTILLA_INSTALLED_PROJECT'] !== undefined) return undefined;
  const shared = process.env['FLOTILLA_SHARED_INSTALLATION'];
  if (shared !== undefined) {
    process.env['FLOTILLA_INSTALLED_PROJECT'] = await sharedProject(shared);
    return undefined;
  }
  const project = await install();
  process.env['FLOTILLA_INSTALLED_PROJECT'] = project.directory;
  return () => project.remove();
}

/** `npm test` starts vitest several times, and gives all of them one folder, which it removes. The first to finish a project names it there. */
async function sharedProject(folder: string): Promise<string> {
  const pointer = join(folder, 'project');
  if (existsSync(pointer)) return readFile(pointer, 'utf8');
  await mkdir(folder, { recursive: true, mode: 0o700 });
  const { directory } = await install(folder);
  await writeFile(`${pointer}.${process.pid}`, directory);
  await rename(`${pointer}.${process.pid}`, pointer);
  return directory;
}

async function install(parent?: string): Promise<InstalledProject> {
  const project = await InstalledProject.create(parent);
  try {
    const { tarball } = await project.pack();
    await project.lockVersions();
    const obstacle = await project.install(tarball);
    if (obstacle !== undefined) throw new Error(`the package cannot be installed: ${obstacle}; run \`npm ci\` first`);
    return project;
  } catch (error) {
    await project.remove();
    throw error;
  }
}
