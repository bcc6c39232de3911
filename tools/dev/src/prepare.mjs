// npm runs this after `npm install` in the checkout, before it packs the package `flotilla` out of a repository, and when another project
// installs the checkout's folder. `npx flotilla` in the checkout installs that folder too, at every call.
import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { bin, isInstalled, root, run, setUp } from './setup.mjs';

// `npx` runs what was built last, as it does in any project. The commands are the last files that the build writes.
const isBuiltForNpx =
  process.env.npm_command === 'exec' && existsSync(join(root, 'packages/flotilla/dist/bin/flotilla.js'));

if (process.env.FLOTILLA_IS_SETTING_UP === undefined && !isBuiltForNpx) {
  const project = process.env.npm_config_local_prefix;
  // npm puts nothing into a folder that it only links; into its own project it is putting things at this moment.
  if (!isInstalled('nx') && project !== undefined && resolve(project) !== root) setUp();
  if (!isInstalled('nx')) {
    process.stderr.write(
      'flotilla cannot be built without its development packages; run `npm install` without --omit\n',
    );
    process.exit(1);
  }
  run(bin('nx'), ['run-many', '-t', 'build', '-p', 'flotilla', '--output-style=static'], { quiet: true });
}
