import { execFile, execFileSync, spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { mkdir, mkdtemp, readFile, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify, stripVTControlCharacters } from 'node:util';
import { installedPackage } from './installed-package.ts';

const root = fileURLToPath(new URL('../../..', import.meta.url));
const compilerOptions = {
  module: 'nodenext',
  target: 'esnext',
  lib: ['esnext'],
  types: ['node'],
  strict: true,
  skipLibCheck: false,
  outDir: 'out',
  rootDir: '.',
};

/** The first pages tell their readers to run the examples with Node alone, so no compiler may help these. */
const pastedAsItIs = /^(packages\/flotilla\/)?(README|docs\/getting-started)\.md /;

const git = (...args: readonly string[]) => execFileSync('git', args, { cwd: root, encoding: 'utf8' });

/** Whether the history of the checkout has a commit, which that of a shallow clone may lack. */
export function hasCommit(commit: string): boolean {
  return spawnSync('git', ['cat-file', '-e', `${commit}^{commit}`], { cwd: root }).status === 0;
}

/**
 * Every example of code in the manual or a README, by its page and its place in that page, such as `README.md 1`. The pages are those of
 * `commit`, or else of the checkout. The changelog shows only single lines.
 */
export function docExamples(commit?: string): Map<string, string> {
  const files = commit === undefined ? git('ls-files') : git('ls-tree', '-r', '--name-only', commit);
  const pages = files.split('\n').filter((file) => file.endsWith('.md') && !/^test\/|changelog\.md$/i.test(file));
  return new Map(
    pages.flatMap((page) => {
      const saved = commit === undefined ? readFileSync(join(root, page), 'utf8') : git('show', `${commit}:${page}`);
      const text = saved.replaceAll('\r\n', '\n');
      const blocks = [...text.matchAll(/^```(?:ts|js)\n([\s\S]*?)^```/gm)];
      return blocks.map(([, code = ''], index) => [`${page} ${index + 1}`, code] as const);
    }),
  );
}

/** The folder of an example in the project, and in the project's folder `out`. */
export function folderOf(name: string): string {
  return name.replace(/\W+/g, '-');
}

/** Pastes examples into a new project beside the installed package, and compiles them. Resolves with the compiler's complaints too. */
export async function compileExamples(
  examples: Iterable<readonly [string, string]>,
  ...flags: readonly string[]
): Promise<{ readonly project: string; readonly complaints: string }> {
  const project = await mkdtemp(join(installedPackage().directory, 'examples-'));
  await mkdir(join(project, 'node_modules'));
  await symlink(join(root, 'node_modules', 'keyv'), join(project, 'node_modules', 'keyv'), 'junction');
  await writeFile(join(project, 'package.json'), '{"type":"module"}');
  await writeFile(join(project, 'tsconfig.json'), JSON.stringify({ compilerOptions, include: ['*/*.ts'] }));
  for (const [name, code] of examples) {
    await mkdir(join(project, folderOf(name)));
    await writeFile(join(project, folderOf(name), 'program.ts'), code);
  }
  const args = [join(root, 'node_modules/typescript/bin/tsc'), '-p', project, ...flags];
  const complaints = await promisify(execFile)(process.execPath, args).then(
    ({ stdout }) => stdout,
    (error: Error & { stdout?: string }) => error.stdout || error.message,
  );
  return { project, complaints };
}

/** Runs an example that is compiled in `project`, with the cluster at `address` in the place of the manual's. Resolves with what it prints. */
export async function runExample(
  project: string,
  name: string,
  address: string,
  output: 'stdout' | 'stderr' = 'stdout',
): Promise<string> {
  const [source, out] = [join(project, folderOf(name)), join(project, 'out', folderOf(name))];
  const code = await readFile(pastedAsItIs.test(name) ? join(source, 'program.ts') : join(out, 'program.js'), 'utf8');
  const program = join(out, 'hello.mjs');
  await writeFile(program, code.replaceAll('127.0.0.1:7400', address));
  const printed = await promisify(execFile)(process.execPath, [program], { cwd: source });
  return stripVTControlCharacters(printed[output]);
}
