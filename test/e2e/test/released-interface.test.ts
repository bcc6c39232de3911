import { join } from 'node:path';
import { describe, expect, type TestContext, test } from 'vitest';
import {
  addedNames,
  additions,
  buildRelease,
  checkoutRoot,
  commandsOf,
  compareCommands,
  comparedReleases,
  compareEntries,
  compileExamples,
  complaintsAbout,
  entriesOf,
  examplesIn,
  exceptions,
  frozenEntries,
  type Package,
  packageAt,
  publicPackages,
  type Release,
  type ReleaseNumber,
  releasedFields,
  releaseNumbers,
  testedReleases,
} from '../../compat/src/index.ts';
import { installedPackage } from '../src/installed-package.ts';

// Programs and scripts that were written against a release keep working. test/compat/README.md says what to do when a test here fails.

/** The workspace packages, with the installed `flotilla` in place of the checkout's. */
const current = [
  ...publicPackages(checkoutRoot).filter(({ manifest }) => manifest.name !== 'flotilla'),
  packageAt(join(installedPackage().directory, 'node_modules', 'flotilla')),
];

/** Builds a release when the first test needs it, so that a run of some tests builds only their releases. */
async function releaseOf(number: ReleaseNumber, context: TestContext): Promise<Release> {
  return (await buildRelease(number)) ?? context.skip(`the history of this checkout does not have release ${number}`);
}

/** The entries, and the command's table of exit codes. The type of that table has each meaning with its number. */
function typesOf(packages: readonly Package[]): Map<string, string> {
  const { directory } = packages.find(({ manifest }) => manifest.name === '@flotilla/ctl')!;
  return entriesOf(packages).set('the exit codes of flotilla', join(directory, 'dist', 'exit-code.d.ts'));
}

/** The name that the entry of a workspace package has in the packed package. */
const copyOf = (entry: string) => entry.slice(1).replace('test-harness', 'test');

/** Fails with all complaints in the message, where no reporter shortens them. */
function expectNone(complaints: readonly string[]): void {
  if (complaints.length > 0) expect.fail(`see test/compat/README.md:\n${complaints.join('\n')}`);
}

describe.each(comparedReleases)('what was written against %s', { timeout: 600_000 }, (number) => {
  test('finds every export, and types that it fits', async (context) => {
    const before = frozenEntries(number, typesOf((await releaseOf(number, context)).packages));
    const now = typesOf(current);
    // `flotilla/client` is a copy of the declarations of `@flotilla/client`, and comparing both would take twice as long.
    const isCopied = (entry: string) => entry.startsWith('@') && before.has(copyOf(entry)) && now.has(entry);
    const found = compareEntries(new Map([...before].filter(([entry]) => !isCopied(entry))), now);
    expectNone(complaintsAbout(found, exceptions[number]));
  });

  test('compiles, as the examples of the READMEs show', async (context) => {
    const examples = await examplesIn((await releaseOf(number, context)).root);
    expect(examples.map(({ place }) => place)).toContainEqual(expect.stringContaining('packages/protocol/README.md'));
    expectNone(complaintsAbout(await compileExamples(examples, entriesOf(current))));
  });

  test('finds every command, flag, variable and exit code', async (context) => {
    const commands = commandsOf((await releaseOf(number, context)).packages);
    expect([...commands.keys()]).toEqual(expect.arrayContaining(['flotilla', 'flotilla-node', 'flotilla-scheduler']));
    expectNone(complaintsAbout(await compareCommands(commands, commandsOf(current))));
  });
});

test('the public entries gain only the names that are listed', async (context) => {
  const before = entriesOf((await releaseOf(releaseNumbers.at(-1)!, context)).packages);
  const now = entriesOf(current.filter(({ directory }) => !directory.startsWith(join(checkoutRoot, 'tools'))));
  const added = addedNames(before, new Map([...now].filter(([entry]) => !now.has(copyOf(entry)))));
  const advice = 'belongs in `internal.ts` of its package, or in `additions` if users are meant to call it';
  expectNone([
    ...added.filter((name) => !additions.includes(name)).map((name) => `${name} ${advice}`),
    ...additions.filter((name) => !added.includes(name)).map((name) => `${name} is in \`additions\`, but is not new`),
  ]);
}, 600_000);

test.runIf(testedReleases === releaseNumbers)(
  'the code generator knows the fields that each message had in its first release',
  async (context) => {
    const releases: Release[] = [];
    for (const number of releaseNumbers) releases.push(await releaseOf(number, context));
    const fields = await releasedFields(releases);
    await expect(fields).toMatchFileSnapshot(
      join(checkoutRoot, 'packages', 'protocol', 'proto', 'released-fields.txt'),
    );
  },
  600_000,
);
