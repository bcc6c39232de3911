// @ts-check
// `npm run explore`: plays fresh seeds, and records each in the journal, where it counts for the part `seeds` of the release check.
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { contextOf } from './checks/context.mjs';
import { Sources } from './checks/sources.mjs';
import { say } from './checks/words.mjs';
import { useKeptPrograms } from './programs.mjs';
import { replayCommand, seedsPart } from './release-check/seeds-part.mjs';
import { root, setUpAndBuild } from './setup.mjs';

const sources = new Sources(root);
setUpAndBuild({ projects: ['@flotilla/sim'], quiet: true });
// The key has the programs on the `PATH`, and has to be that of the release check.
useKeptPrograms();
const context = contextOf(sources);
/** @type {string | undefined} */
let changedFile;
let sinceMs = performance.now();

/** @param {{ check: string, failure?: string | undefined }} verdict */
function record({ check, failure }) {
  if (changedFile !== undefined) return;
  changedFile = sources.findChange();
  if (changedFile !== undefined)
    return say(`${changedFile} has changed, so further seeds do not count for the release check`);
  const seconds = Math.round(performance.now() - sinceMs) / 1_000;
  sinceMs = performance.now();
  const repeat = failure === undefined ? undefined : replayCommand(check);
  context.journal.addResult(seedsPart.name, { check, key: context.key, failure, seconds, repeat });
}

const { exploreCommand } = await import(pathToFileURL(join(root, 'test/sim/dist/command.js')).href);
process.exitCode = await exploreCommand(process.argv.slice(2), record);
