// The groups in which `npm test` runs the tests of the projects. Each group is one run of vitest with one worker, which loads and compiles
// the product once for all its files: a run for each project would spend more time on that than on the quick tests. One worker also runs
// the files in the same order every time, so that a file that disturbs a later one does so in every run.
import { relative } from 'node:path';
import { projectsWith } from './projects.mjs';
import { root } from './setup.mjs';

/** A whole cluster allocates on one thread. A larger young generation saves up to an eighth of its CPU time. */
export const simulationFlags = ['--min-semi-space-size=32', '--max-semi-space-size=64'];

/** The longest group comes first. A project belongs to the group with the longest folder that its path begins with. */
const groups = [
  {
    name: 'simulated clusters',
    folders: ['test/integration/', 'test/sim/', 'packages/test-harness/'],
    nodeFlags: simulationFlags,
  },
  { name: 'packages', folders: ['packages/'] },
  { name: 'programs and tools', folders: ['apps/', 'tools/', 'test/'] },
  { name: 'coordination', folders: ['packages/coordination/', 'packages/discovery/', 'packages/etcd-server/'] },
];

const longestFirst = groups
  .flatMap((group) => group.folders.map((folder) => ({ folder, group })))
  .sort((left, right) => right.folder.length - left.folder.length);

/** The groups, each with the folders of its tests relative to the root. */
export function testGroups() {
  const projects = projectsWith('test').map(({ directory }) => relative(root, directory).replaceAll('\\', '/'));
  // These scripts are no project, since they run before anything is installed or built.
  const paths = [...projects, 'tools/dev'].map((project) => `${project}/test/`);
  const groupOf = (path) => longestFirst.find(({ folder }) => path.startsWith(folder))?.group;
  return groups.map((group) => ({ ...group, folders: paths.filter((path) => groupOf(path) === group) }));
}
