import { execFile } from 'node:child_process';
import { mkdir, mkdtemp, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify, stripVTControlCharacters } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { CommandCluster } from '../src/command-cluster.ts';
import { installedPackage } from '../src/installed-package.ts';

// Every example of code in the manual or a README is a whole program, or a module of one, that compiles as it is pasted into a project; those that do
// something by themselves are run.

const run = promisify(execFile);
const minute = 60_000;
const root = fileURLToPath(new URL('../../..', import.meta.url));
const compilerOptions = {
  module: 'nodenext',
  target: 'es2022',
  lib: ['es2023', 'esnext.disposable'],
  types: ['node'],
  strict: true,
  skipLibCheck: false,
  outDir: 'out',
  rootDir: '.',
};

/** What programs print, by the page and the example's place in it. */
const outputs: Readonly<Record<string, string>> = {
  'README.md 1': 'ada\nwelcome, ada@example.org\n',
  'packages/flotilla/docs/collections.md 1': '1042 Endurance\n',
  'packages/flotilla/docs/collections.md 2': '{ price: 1250 }\n',
  'packages/flotilla/docs/collections.md 3': '1\n1\n',
  'packages/flotilla/docs/collections.md 4': 'rope 2\n',
  'packages/flotilla/docs/indexes.md 2': '1\n',
  'packages/flotilla/docs/nearby-reads.md 1': '12\n1\n',
  'packages/flotilla/docs/lists.md 1': 'mast,rats\nrust undefined\n',
  'packages/flotilla/docs/lists.md 2': 'rust enters\nleak leaves\n',
  'packages/flotilla/docs/migrations.md 1': '2 1\n',
  'packages/flotilla/docs/migrations.md 2': 'seniority\noutdated\n',
  'packages/flotilla/docs/migrations.md 3': "{ status: 'closed' }\n",
  'packages/flotilla/docs/queues.md 1': 'mail to ada@example.org\n',
  'packages/flotilla/docs/getting-started.md 1': '1\n',
  'packages/flotilla/docs/adapters.md 1': 'Endurance { masts: 3 }\n',
  'packages/flotilla/docs/adapters.md 2': '{ wind: 7 }\n',
  'packages/flotilla/README.md 1': 'Endurance\nship Endurance\n',
  'packages/client/README.md 1': 'found Endurance\nship = Endurance\n',
  'packages/flotilla/docs/coordination.md 1': 'the lock is released, or lost\n',
  'packages/flotilla/docs/coordination.md 2': '',
  'packages/flotilla/docs/coordination.md 3':
    '{"maxUsers":10} -> {"maxUsers":20}\n20 users\n{"maxUsers":10} first guess\n{"maxUsers":20} \n' +
    '{"maxUsers":10} rollback to version 2\n',
  'packages/flotilla/docs/coordination.md 4': '127.0.0.1:8080\n1 instance\n',
  'packages/raftstore/README.md 1': 'Endurance\n',
  'packages/flotilla/docs/transactions.md 1': '',
  'packages/flotilla/docs/undo.md 1': 'Endurance\n',
};

let project: string;
const examples = new Map<string, string>();
beforeAll(async () => {
  project = await mkdtemp(join(installedPackage().directory, 'examples-'));
  await mkdir(join(project, 'node_modules'));
  await symlink(join(root, 'node_modules', 'keyv'), join(project, 'node_modules', 'keyv'), 'junction');
  await writeFile(join(project, 'package.json'), '{"type":"module"}');
  await writeFile(join(project, 'tsconfig.json'), JSON.stringify({ compilerOptions, include: ['*/*.ts'] }));
  const { stdout } = await run('git', ['ls-files', '*.md', ':!test/'], { cwd: root });
  for (const path of stdout.trim().split('\n')) {
    const text = (await readFile(join(root, path), 'utf8')).replaceAll('\r\n', '\n');
    for (const [index, [, code]] of [...text.matchAll(/^```(?:ts|js)\n([\s\S]*?)^```/gm)].entries()) {
      examples.set(`${path} ${index + 1}`, code as string);
    }
  }
});
afterAll(() => rm(project, { recursive: true, force: true }));

function folderOf(name: string): string {
  return name.replace(/\W+/g, '-');
}

test('examples import nothing that only the checkout has', () => {
  expect([...examples].filter(([, code]) => code.includes('@flotilla/')).map(([name]) => name)).toEqual([]);
});

test(
  'examples compile as they are pasted',
  async () => {
    expect(examples.size).toBeGreaterThan(20);
    for (const [name, code] of examples) {
      await mkdir(join(project, folderOf(name)));
      await writeFile(join(project, folderOf(name), 'program.ts'), code);
    }
    const { stdout } = await run(process.execPath, [
      join(root, 'node_modules/typescript/bin/tsc'),
      '-p',
      project,
    ]).catch((error) => error);
    expect(stdout).toBe('');
  },
  2 * minute,
);

test(
  'programs print what they say',
  async () => {
    const cluster = await CommandCluster.start(1);
    try {
      const printed: Record<string, string> = {};
      // One at a time: started together, the programs take the cores from the node whose answers they wait for.
      for (const name of Object.keys(outputs)) {
        const program = join(project, 'out', folderOf(name), 'program.js');
        const code = await readFile(program, 'utf8');
        await writeFile(program, code.replaceAll('127.0.0.1:7400', cluster.schedulerAddress));
        const { stdout } = await run(process.execPath, [program], { cwd: join(project, folderOf(name)) });
        printed[name] = stripVTControlCharacters(stdout);
      }
      expect(printed).toEqual(outputs);
    } finally {
      await cluster.close();
    }
  },
  10 * minute,
);
