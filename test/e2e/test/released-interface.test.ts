import { join } from 'node:path';
import { expect, type TestContext, test } from 'vitest';
import {
  buildRelease,
  checkoutRoot,
  commandsOf,
  compareCommands,
  packageAt,
  publicPackages,
  type Release,
  type ReleaseNumber,
  sentenceOf,
  testedReleases,
} from '../../compat/src/index.ts';
import { installedPackage } from '../src/installed-package.ts';

// Scripts that were written against a release keep working. test/compat/README.md says what to do when a test here fails.

/** The workspace packages, with the installed `flotilla` in place of the checkout's. */
const current = [
  ...publicPackages(checkoutRoot).filter(({ manifest }) => manifest.name !== 'flotilla'),
  packageAt(join(installedPackage().directory, 'node_modules', 'flotilla')),
];

/** Builds a release when the first test needs it, so that a run of some tests builds only their releases. */
async function releaseOf(number: ReleaseNumber, context: TestContext): Promise<Release> {
  return (await buildRelease(number)) ?? context.skip(`the history of this checkout does not have release ${number}`);
}

test.for(testedReleases)(
  'a script for %s finds every command, flag, variable and exit code',
  { timeout: 600_000 },
  async (number, context) => {
    const commands = commandsOf((await releaseOf(number, context)).packages);
    expect([...commands.keys()]).toEqual(expect.arrayContaining(['flotilla', 'flotilla-node', 'flotilla-scheduler']));
    expect((await compareCommands(commands, commandsOf(current))).map(sentenceOf)).toEqual([]);
  },
);
