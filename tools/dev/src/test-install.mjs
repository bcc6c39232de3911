// `npm run test:install`: installs the package from this repository, as `npm install git+file://…` does, and from this folder, in empty
// projects, and does the main job there. The repository's last commit is what is installed. A thorough run, which has built already and
// must not replace the built files under other tests, passes the arguments of vitest.
import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { bin, root, runToEnd, setUpAndBuild } from './setup.mjs';

const args = process.argv.slice(2);
if (args.length === 0) {
  setUpAndBuild({ projects: ['flotilla'], quiet: true });
  args.push(
    '--maxWorkers=1',
    ...['repository', 'folder'].map((name) => `packages/flotilla/test/install/${name}.test.ts`),
  );
}
// npm builds in a clone of the repository. What has been built here from the same sources need not be built there again: nx finds it by
// its records, of which the clone gets a copy, because its paths are others.
const records = mkdtempSync(join(tmpdir(), 'flotilla-nx-'));
cpSync(join(root, '.nx', 'workspace-data'), records, { recursive: true });
process.env.NX_CACHE_DIRECTORY = join(root, '.nx', 'cache');
process.env.NX_WORKSPACE_DATA_DIRECTORY = records;
process.env.FLOTILLA_REPOSITORY = root;
try {
  process.exitCode = runToEnd(bin('vitest'), ['run', ...args]).status ?? 1;
} finally {
  rmSync(records, { recursive: true, force: true });
}
