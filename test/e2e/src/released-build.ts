import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { mkdir, readdir, readFile, rename, rm, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

const run = promisify(execFile);
const root = fileURLToPath(new URL('../../..', import.meta.url));
const modules = join(root, 'node_modules');
/** The workspace folders from which the programs are built. */
const folders = ['packages', 'apps', 'tools'] as const;

/** The commit that counts as released: clusters of it can be upgraded node by node. */
export const releasedCommit = 'e486613';

/** Main modules of a release. */
export interface ReleasedPrograms {
  readonly node: string;
  readonly scheduler: string;
}

/**
 * Builds the programs of the release out of the repository's history, once for each installation of the checkout's packages, which the
 * release shares. `undefined` where the history does not reach back so far.
 */
export async function buildRelease(): Promise<ReleasedPrograms | undefined> {
  const directory = join(modules, '.cache', `flotilla-${releasedCommit}`);
  const programs = {
    node: join(directory, 'apps', 'storage-node', 'bin', 'flotilla-node.js'),
    scheduler: join(directory, 'apps', 'scheduler', 'bin', 'flotilla-scheduler.js'),
  };
  if (existsSync(directory)) return programs;
  const git = (args: readonly string[], env = {}) => run('git', args, { cwd: root, env: { ...process.env, ...env } });
  try {
    await git(['cat-file', '-e', `${releasedCommit}^{commit}`]);
  } catch {
    process.stderr.write(`skipped: the history of this checkout does not have ${releasedCommit}\n`);
    return undefined;
  }
  const draft = `${directory}.${process.pid}`;
  await mkdir(draft, { recursive: true });
  try {
    // An index of its own: the checkout's stays as it is.
    const index = { GIT_INDEX_FILE: join(draft, 'index') };
    await git(['read-tree', releasedCommit], index);
    await git(['checkout-index', '--all', `--prefix=${draft}/`], index);
    await linkModules(draft);
    const generate = [join(draft, 'tools/codegen/src/generate.mjs'), 'proto', 'src/generated'];
    await run(process.execPath, generate, { cwd: join(draft, 'packages', 'protocol') });
    await run(join(modules, '.bin', 'tsc'), ['-b', 'apps/storage-node', 'apps/scheduler'], { cwd: draft });
    await rename(draft, directory);
  } finally {
    await rm(draft, { recursive: true, force: true });
  }
  return programs;
}

/** Others' packages are those of the checkout, which has the same versions; the release's own are its own. */
async function linkModules(draft: string): Promise<void> {
  const own = join(draft, 'node_modules');
  await mkdir(join(own, '@flotilla'), { recursive: true });
  for (const name of await readdir(modules)) {
    if (!/^(\.|@flotilla$|flotilla$)/.test(name)) await symlink(join(modules, name), join(own, name));
  }
  for (const folder of folders) {
    for (const name of await readdir(join(draft, folder))) {
      const manifest = join(draft, folder, name, 'package.json');
      if (!existsSync(manifest)) continue;
      const { name: full } = JSON.parse(await readFile(manifest, 'utf8')) as { readonly name: string };
      // Relative, because the draft is renamed.
      await symlink(join('..', '..', folder, name), join(own, full));
    }
  }
  await writeFile(join(draft, '.gitignore'), '*\n');
}
