import { join } from 'node:path';
import { expect, test } from 'vitest';
import {
  buildPreviousRelease,
  checkoutRoot,
  commandsOf,
  compareCommands,
  packageAt,
  publicPackages,
  sentenceOf,
} from '../../compat/src/index.ts';
import { installedPackage } from '../src/installed-package.ts';

// Scripts that were written against a release keep working. test/compat/README.md says what to do when a test here fails.

/** The workspace packages, with the installed `flotilla` in place of the checkout's. */
const current = [
  ...publicPackages(checkoutRoot).filter(({ manifest }) => manifest.name !== 'flotilla'),
  packageAt(join(installedPackage().directory, 'node_modules', 'flotilla')),
];

test('a script for 0.9 finds every command, flag, variable and exit code', { timeout: 600_000 }, async (context) => {
  const release =
    (await buildPreviousRelease()) ?? context.skip('the history of this checkout does not have release 0.9');
  const commands = commandsOf(release.packages);
  expect([...commands.keys()]).toEqual(expect.arrayContaining(['flotilla', 'flotilla-node', 'flotilla-scheduler']));
  expect((await compareCommands(commands, commandsOf(current))).map(sentenceOf)).toEqual([]);
});
