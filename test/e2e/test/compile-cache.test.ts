import { chmod, chown, mkdir, mkdtemp, readdir, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { ProcessUnderTest } from '@flotilla/test-harness';
import { expect, onTestFinished, test } from 'vitest';
import { installedPackage } from '../src/installed-package.ts';

const { directory: project } = installedPackage();
const installation = join(project, 'node_modules/flotilla');
const isPosix = process.platform !== 'win32';

/** A private folder, and a way to run a command whose cache directory is `caches` in that folder. */
async function freshHome() {
  const home = await mkdtemp(join(project, 'compile-cache-'));
  onTestFinished(() => rm(home, { recursive: true, force: true }));
  const caches = join(home, 'caches');
  return {
    home,
    caches,
    files: async () =>
      (await readdir(home, { recursive: true, withFileTypes: true })).filter((entry) => entry.isFile()),
    async run(command: string, variables = {}) {
      const environment = { XDG_CACHE_HOME: caches, TMPDIR: home, ...variables };
      const args = [join(installation, `dist/bin/${command}.js`), '--help'];
      expect(await new ProcessUnderTest(command, args, { environment }).ended).toMatchObject({ code: 0, errors: '' });
    },
  };
}

test.for(['flotilla', 'flotilla-discovery', 'flotilla-etcd', 'flotilla-node', 'flotilla-scheduler'])(
  "%s keeps compiled code in the user's cache directory, and not in the installation",
  async (command) => {
    const { caches, files, run } = await freshHome();
    const installed = await readdir(installation, { recursive: true });
    await run(command);
    const places = new Set((await files()).map(({ parentPath }) => join(parentPath, '..')));
    expect([...places]).toEqual([join(caches, 'flotilla')]);
    if (isPosix) expect((await stat(join(caches, 'flotilla'))).mode & 0o777).toBe(0o700);
    expect(await readdir(installation, { recursive: true })).toEqual(installed);
  },
);

test.runIf(isPosix).for(['.', 'flotilla'])('a command has no cache if others can write caches/%s', async (folder) => {
  const { caches, files, run } = await freshHome();
  await mkdir(join(caches, 'flotilla'), { recursive: true, mode: 0o700 });
  await chmod(join(caches, folder), 0o777);
  await run('flotilla');
  expect(await files()).toEqual([]);
});

test.runIf(process.geteuid?.() === 0)('a command under sudo makes nothing in the home of another user', async () => {
  const { home, run } = await freshHome();
  await chown(home, 12_345, 12_345);
  await run('flotilla');
  expect(await readdir(home)).toEqual([]);
});

test("Node's variables turn the cache off or move it", async () => {
  const { home, run } = await freshHome();
  await run('flotilla', { NODE_DISABLE_COMPILE_CACHE: '1' });
  expect(await readdir(home)).toEqual([]);
  await run('flotilla', { NODE_COMPILE_CACHE: join(home, 'other') });
  expect(await readdir(home)).toEqual(['other']);
});
