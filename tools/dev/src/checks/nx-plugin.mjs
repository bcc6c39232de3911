// @ts-check
// Gives nx the project `checks`, with a cached task for each check. `command.mjs` runs the tasks, and sets the variables that they need.
import { checksOf } from './list.mjs';

const names = [...checksOf('quick'), ...checksOf('release')].map(({ name }) => name);

/** @param {string} name */
function targetOf(name) {
  return {
    command: `node tools/dev/src/checks/task.mjs ${name}`,
    cache: true,
    inputs: ['{workspaceRoot}/**/*', { env: 'FLOTILLA_CHECK_KEY' }],
    outputs: [`{workspaceRoot}/.reports/checks/${name}.json`],
  };
}

const targets = Object.fromEntries(names.map((name) => [`check-${name}`, targetOf(name)]));

/** @type {import('nx/src/project-graph/plugins/public-api').CreateNodes} */
export const createNodes = [
  'tools/dev/tsconfig.json',
  (files) => files.map((file) => [file, { projects: { 'tools/dev': { name: 'checks', targets } } }]),
];
