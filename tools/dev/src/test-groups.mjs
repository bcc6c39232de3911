// The groups in which `npm test` runs the tests of the projects. Each group is one run of vitest with one worker, which loads and compiles
// the product once for all its files: a run for each project would spend more time on that than on the quick tests. One worker also runs
// the files in the same order every time, so that a file that disturbs a later one does so in every run.
import { relative } from 'node:path';
import { projectsWith } from './projects.mjs';
import { root } from './setup.mjs';

/** The longest group comes first. A project belongs to the first group with a folder that its path begins with. */
const groups = [
  { name: 'simulated clusters', folders: ['test/integration/', 'test/sim/', 'packages/test-harness/'] },
  { name: 'programs and tools', folders: ['apps/', 'tools/', 'test/'] },
  { name: 'coordination', folders: ['packages/coordination/', 'packages/discovery/', 'packages/etcd-server/'] },
  { name: 'packages', folders: ['packages/'] },
];

/** The name of each group, and the folders of its tests relative to the root. */
export function testGroups() {
  const paths = projectsWith('test').map(({ directory }) => `${relative(root, directory).replaceAll('\\', '/')}/test/`);
  const groupOf = (path) => groups.find(({ folders }) => folders.some((folder) => path.startsWith(folder)));
  return groups.map((group) => ({ name: group.name, folders: paths.filter((path) => groupOf(path) === group) }));
}
