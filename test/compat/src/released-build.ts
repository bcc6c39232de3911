import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { cp, mkdir, mkdtemp, readdir, readFile, rename, rm, symlink, writeFile } from 'node:fs/promises';
import { basename, dirname, join, relative } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { checkoutRoot, type Package, publicPackages } from './workspace.ts';

/** The previous release: its clusters are upgraded node by node, and its programs and scripts keep working. */
const number = '0.9';
const commit = '9b064480';

/** A released commit, checked out and built. */
export interface Release {
  readonly root: string;
  readonly packages: readonly Package[];
}

const run = promisify(execFile);
const modules = join(checkoutRoot, 'node_modules');

/** The main module of the compiler's command. */
const compiler = join(modules, 'typescript', 'bin', 'tsc');

/** The functions of `tools/dev/src/user-cache.mjs`. That script is no package, because it runs before anything is installed. */
interface UserCache {
  findKept(name: string): { readonly folder: string } | undefined;
  keep(name: string, fill: (folder: string) => Promise<unknown>): Promise<string>;
}

/**
 * Puts the previous release, built, into `node_modules/.cache`, where it stays until the next `npm ci`. It is copied from the user's cache, or else built
 * from the repository's history. The release uses the libraries that are installed in the checkout.
 * Resolves to `undefined`, with a notice, if the history lacks the commit.
 */
export async function buildPreviousRelease(): Promise<Release | undefined> {
  // A build's links are absolute. In a checkout that was moved they lead nowhere, and Node would give the release the present packages.
  const place = createHash('sha256').update(checkoutRoot).digest('hex').slice(0, 8);
  const root = join(modules, '.cache', 'flotilla-releases', `${commit}-${place}`);
  if (!existsSync(root)) {
    try {
      await git(['cat-file', '-e', `${commit}^{commit}`]);
    } catch {
      process.stderr.write(
        `skipped: the history of this checkout does not have release ${number}, the commit ${commit}\n`,
      );
      return undefined;
    }
    await buildOnce(root);
  }
  return { root, packages: shippedPackages(root) };
}

/** Leaves out the benchmarks and the other tools of development, which no user gets. */
function shippedPackages(root: string): Package[] {
  const tools = join(root, 'tools');
  return publicPackages(root).filter(({ directory }) => dirname(directory) !== tools);
}

/** Test files run side by side. The first process that needs a release builds it, and the others wait while that process lives. */
async function buildOnce(root: string): Promise<void> {
  const pidFile = `${root}.pid`;
  await mkdir(dirname(root), { recursive: true });
  while (!existsSync(root)) {
    try {
      await writeFile(pidFile, String(process.pid), { flag: 'wx' });
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
      await sleep(200);
      if (await isAbandoned(pidFile)) await rm(pidFile, { force: true });
      continue;
    }
    await buildInto(root).finally(() => rm(pidFile, { force: true }));
  }
}

async function isAbandoned(pidFile: string): Promise<boolean> {
  try {
    const pid = Number(await readFile(pidFile, 'utf8'));
    return pid === 0 || !process.kill(pid, 0);
  } catch (error) {
    return (error as NodeJS.ErrnoException).code !== 'ENOENT';
  }
}

function git(args: readonly string[], env = {}): Promise<unknown> {
  return run('git', args, { cwd: checkoutRoot, env: { ...process.env, ...env } });
}

/** Works in a draft folder and renames it, so that no other process sees half a build. */
async function buildInto(root: string): Promise<void> {
  const cache: UserCache = await import(pathToFileURL(join(checkoutRoot, 'tools/dev/src/user-cache.mjs')).href);
  const name = await cacheName();
  const kept = cache.findKept(name);
  const draft = await mkdtemp(`${root}-`);
  try {
    await (kept === undefined ? checkOut(draft) : cp(kept.folder, draft, { recursive: true }));
    const packages = shippedPackages(draft);
    await linkLibraries(draft, packages);
    if (kept === undefined) {
      await linkPackages(draft, packages, draft);
      await build(draft, packages);
      // The links lead into this checkout, so the cache goes without them.
      const filter = (path: string) => basename(path) !== 'node_modules';
      await cache
        .keep(name, (folder) => cp(draft, folder, { recursive: true, filter }))
        .catch((error: Error) => process.stderr.write(`the built release is not kept: ${error.message}\n`));
    }
    await linkPackages(draft, packages, root);
    await rename(draft, root).catch((error: unknown) => {
      // Another process has finished the same build first.
      if (!existsSync(root)) throw error;
    });
  } finally {
    await rm(draft, { recursive: true, force: true });
  }
}

/** A build depends on the commit, on the libraries and the compiler of the lockfile, on Node, and on this module. */
async function cacheName(): Promise<string> {
  const hash = createHash('sha256').update(`${process.version} ${process.platform} ${process.arch}`);
  for (const file of ['package-lock.json', 'test/compat/src/released-build.ts'])
    hash.update(await readFile(join(checkoutRoot, file)));
  return `release-${commit}-${hash.digest('hex').slice(0, 16)}`;
}

/** A separate index leaves the checkout's index as it is. */
async function checkOut(draft: string): Promise<void> {
  const index = { GIT_INDEX_FILE: join(draft, 'index') };
  await git(['read-tree', commit], index);
  await git(['checkout-index', '--all', `--prefix=${draft}/`], index);
}

/** Runs the release's own `gen` and `build` scripts, with one run of the compiler for all packages. */
async function build(draft: string, packages: readonly Package[]): Promise<void> {
  const runScripts = async (name: string) => {
    for (const { directory, manifest } of packages) {
      for (const step of manifest.scripts?.[name]?.split(' && ') ?? []) {
        const [program, ...args] = step.split(' ');
        if (program === 'node') await run(process.execPath, args, { cwd: directory });
        else if (program !== 'tsc') throw new Error(`cannot run "${step}" of the released ${manifest.name}`);
      }
    }
  };
  await runScripts('gen');
  const projects = packages.map(({ directory }) => directory);
  const flags = ['--build', '--noCheck', '--sourceMap', 'false', '--declarationMap', 'false'];
  await run(process.execPath, [compiler, ...flags, ...projects], { cwd: draft });
  // No test compiles against the types of the release, and its assembly cannot follow declarations that were emitted without a check.
  await writeFile(
    join(draft, 'packages/flotilla/assembly/declarations.mjs'),
    'export function writeDeclarations() {}\n',
  );
  await runScripts('build');
}

async function linkLibraries(draft: string, packages: readonly Package[]): Promise<void> {
  await mkdir(join(draft, 'node_modules', '@flotilla'), { recursive: true });
  for (const name of await readdir(modules)) {
    if (/^(\.|@flotilla$|flotilla$)/.test(name)) continue;
    await link(join(modules, name), join(draft, 'node_modules', name));
  }
  for (const { directory } of packages) {
    const nested = join(checkoutRoot, relative(draft, directory), 'node_modules');
    if (existsSync(nested)) await link(nested, join(directory, 'node_modules'));
  }
}

/** Lets the release's packages find each other by name, in the folder `root`. */
async function linkPackages(draft: string, packages: readonly Package[], root: string): Promise<void> {
  for (const { directory, manifest } of packages) {
    const path = join(draft, 'node_modules', manifest.name);
    await rm(path, { force: true });
    await link(join(root, relative(draft, directory)), path);
  }
}

/** On Windows a junction needs no privilege, but its target is always an absolute path. Other platforms ignore the kind. */
function link(target: string, path: string): Promise<void> {
  return symlink(target, path, 'junction');
}
