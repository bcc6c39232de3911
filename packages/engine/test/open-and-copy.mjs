// Opens the database of the first argument, copies its directory as a backup would, tells its parent, and stays until it is killed.
import { cpSync } from 'node:fs';
import { openClassicLevelEngine } from '../dist/index.js';

const path = process.argv[2];
await openClassicLevelEngine({ path });
cpSync(path, `${path}-copy`, { recursive: true });
process.send('copied');
setInterval(() => {}, 1_000);
