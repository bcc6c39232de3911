// `npm start`: installs when needed, builds, and runs a storage node in this process, so that signals and the terminal
// are its own. Arguments after `--` go to the node.
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { root, setUpAndBuild } from './setup.mjs';

// The package has the commands that `npx flotilla` runs in another terminal, and needs all programs.
setUpAndBuild({ projects: ['flotilla'], quiet: true });
const program = join(root, 'apps', 'storage-node', 'bin', 'flotilla-node.js');
process.argv[1] = program;
await import(pathToFileURL(program).href);
