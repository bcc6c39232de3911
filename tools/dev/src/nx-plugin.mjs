// A plugin of nx that gives each project with a script `test` the target `test-built`, which `npm test` runs. The target runs the same
// command against the project's built modules; see `vitest.config.ts`. nx starts that command itself. For a script it would first start a
// second nx and then npm, which together take longer than the tests of a small project.
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

export const createNodesV2 = [
  '{apps,packages,test,tools}/*/package.json',
  (manifests, _options, { workspaceRoot }) =>
    manifests.flatMap((manifest) => {
      const command = JSON.parse(readFileSync(join(workspaceRoot, manifest), 'utf8')).scripts?.test;
      if (command === undefined) return [];
      const cwd = dirname(manifest);
      const target = { command, options: { cwd, env: { FLOTILLA_IS_BUILT: '1' } } };
      return [[manifest, { projects: { [cwd]: { targets: { 'test-built': target } } } }]];
    }),
];
