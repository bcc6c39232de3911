// Checks the types of what the build does not compile: the tests, the scripts of pages, and the scripts that run the checks. The projects
// have to be built.
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { projectsWith } from './projects.mjs';
import { bin, root, runToEnd } from './setup.mjs';

/**
 * All tests as one program, which reads each declaration once: the projects' own `typecheck` scripts take ten times as long together.
 * The compiler keeps its results, and checks again only the files that a change can affect.
 */
function writeTestsConfig(projects) {
  const config = {
    extends: join(root, 'packages', 'runtime', 'test', 'tsconfig.json'),
    compilerOptions: { incremental: true, tsBuildInfoFile: join(root, '.reports', 'tests.tsbuildinfo') },
    include: projects.map(({ directory }) => join(directory, 'test')),
    references: projectsWith('build').map(({ directory }) => ({ path: directory })),
  };
  const file = join(root, '.reports', 'tests.tsconfig.json');
  mkdirSync(join(root, '.reports'), { recursive: true });
  writeFileSync(file, JSON.stringify(config));
  return file;
}

const projects = projectsWith('typecheck');
const pages = projects
  .flatMap(({ directory }) => ['page', 'pages'].map((folder) => join(directory, folder, 'tsconfig.json')))
  .filter((file) => existsSync(file));
for (const config of [writeTestsConfig(projects), ...pages, join(root, 'tools', 'dev', 'tsconfig.json')])
  if (runToEnd(bin('tsc'), ['-p', config]).status !== 0) process.exitCode = 1;
