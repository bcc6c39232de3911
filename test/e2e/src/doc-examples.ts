import { execFile, execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { mkdir, mkdtemp, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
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

/** Every example of code in the manual or a README, by its page and its place in that page, such as `README.md 1`. */
export function docExamples(): Map<string, string> {
  const pages = execFileSync('git', ['ls-files', '*.md', ':!test/'], { cwd: root, encoding: 'utf8' })
    .trim()
    .split('\n');
  return new Map(
    pages.flatMap((page) => {
      const text = readFileSync(join(root, page), 'utf8').replaceAll('\r\n', '\n');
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
