// @ts-check
// Which step and which lane a file of tests belongs to. One run of vitest with one worker takes many files of a group, and loads and
// compiles the product once for all of them: a run for each project would spend more time on that than on the quick tests.
/** @import { Sources } from '../checks/sources.mjs' */
/** @import { Lane } from '../checks/terms.ts' */

/** A whole cluster allocates on one thread. A larger young generation saves up to an eighth of its CPU time. */
export const simulationFlags = ['--min-semi-space-size=32', '--max-semi-space-size=64'];

/** The project whose tests run the installed package. */
export const endToEndProject = 'test/e2e';

/** A file belongs to the first group with a folder that its path begins with. */
const groups = [
  { step: 'end-to-end-tests', folders: [`${endToEndProject}/`] },
  {
    step: 'simulated-clusters',
    folders: ['test/integration/', 'test/sim/', 'packages/test-harness/'],
    nodeFlags: simulationFlags,
  },
  { step: 'coordination', folders: ['packages/coordination/', 'packages/discovery/', 'packages/etcd-server/'] },
  { step: 'packages', folders: ['packages/'] },
  { step: 'programs-and-tools', folders: [''] },
];

/** These files compare lists, sizes and texts with each other, and a change anywhere can break them. None of them can fail by chance. */
export const certainFiles = [
  'packages/flotilla/test/manual/manual.test.ts',
  'packages/protocol/test/codegen.test.ts',
  'test/e2e/test/bundles.test.ts',
  'test/e2e/test/every-command/command-list.test.ts',
  'test/e2e/test/examples-compile.test.ts',
  'test/e2e/test/installed-package.test.ts',
  'test/e2e/test/manual-commands/manual-list.test.ts',
  'test/e2e/test/readme.test.ts',
  'test/e2e/test/released-interface.test.ts',
  'test/mutants/test/mutants.test.ts',
  'test/sim/test/remembered-seeds.test.ts',
];

/** By these words, code starts nodes that keep the real time: in processes of their own, or in the test's process on real ports. */
const startsNodes = /\b(ProcessCluster|ProcessUnderTest|node:child_process|start\w*Node|findFreePorts|listen: )/;

/** @param {string} file */
export function groupOf(file) {
  const group = groups.find(({ folders }) => folders.some((folder) => file.startsWith(folder)));
  if (group === undefined) throw new Error(`no group takes ${file}`);
  return group;
}

/**
 * A quick file starts no nodes by the rule for its name, or only for a moment. A long one is judged by the code that it loads.
 * @param {string} file
 * @param {Sources} sources
 * @returns {Lane}
 */
export function laneOf(file, sources) {
  if (certainFiles.includes(file)) return 'certain';
  if (file.startsWith(`${endToEndProject}/`)) return 'cluster';
  if (!/\.(long|soak)\.test\.ts$/.test(file)) return 'shared';
  return sources.loadedBy(file).some((path) => startsNodes.test(sources.codeOf(path))) ? 'cluster' : 'shared';
}
