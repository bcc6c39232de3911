import { InstalledProject } from '../../../packages/flotilla/test/install/installed-project.ts';

/**
 * The global setup: packs the built package and installs it outside the checkout, once for the whole run. A project that
 * `FLOTILLA_INSTALLED_PROJECT` names already is used as it is.
 */
export default async function installPackage(): Promise<(() => Promise<void>) | undefined> {
  if (process.env['FLOTILLA_INSTALLED_PROJECT'] !== undefined) return undefined;
  const project = await InstalledProject.create();
  try {
    const { tarball } = await project.pack();
    await project.lockVersions();
    const obstacle = await project.install(tarball);
    if (obstacle !== undefined) throw new Error(`the package cannot be installed: ${obstacle}; run \`npm ci\` first`);
  } catch (error) {
    await project.remove();
    throw error;
  }
  process.env['FLOTILLA_INSTALLED_PROJECT'] = project.directory;
  return () => project.remove();
}
