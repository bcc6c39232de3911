import { chmodSync, mkdirSync, readdirSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { describe, expect, test } from 'vitest';
import { open, restore } from '../../src/index.ts';
import { temporaryDirectory } from '../databases.ts';

const modeOf = (path: string): number => statSync(path).mode & 0o7777;

/** The entries of a directory that its owner does not have alone. */
function openEntries(directory: string): string[] {
  return readdirSync(directory).filter((name) => (modeOf(join(directory, name)) & 0o077) !== 0);
}

async function directoryOf(mode: number): Promise<string> {
  const directory = join(await temporaryDirectory(), 'data');
  mkdirSync(directory);
  chmodSync(directory, mode);
  return directory;
}

async function fill(directory: string): Promise<void> {
  await using db = await open(directory);
  await db.collection('users').put('ada', { token: 'secret' });
}

describe.skipIf(process.platform === 'win32')('in a directory that was there before', () => {
  test.each([
    { kind: 'readable', mode: 0o755, after: 0o700 },
    { kind: 'meant for all', mode: 0o1777, after: 0o1777 },
  ])('a new or restored database is private if the directory is $kind', async ({ after, mode }) => {
    const [opened, restored] = [await directoryOf(mode), await directoryOf(mode)];
    await fill(opened);
    const backup = join(await directoryOf(mode), 'all.backup');
    {
      await using db = await open(opened);
      await db.backup(backup);
    }
    await restore(backup, restored);
    for (const directory of [opened, restored])
      expect([modeOf(directory), openEntries(directory)]).toEqual([after, []]);
    expect(modeOf(backup)).toBe(0o600);
  });

  test('the open files of an earlier release become private, and those of other programs stay as they are', async () => {
    const directory = await directoryOf(0o755);
    writeFileSync(join(directory, 'index.html'), '');
    await fill(directory);
    for (const name of readdirSync(directory)) chmodSync(join(directory, name), 0o755);
    await (await open(directory)).close();
    expect([modeOf(directory), openEntries(directory)]).toEqual([0o755, ['index.html']]);
  });

  test('an archive is private', async () => {
    const archive = await directoryOf(0o755);
    await (await open(await directoryOf(0o755), { archive: pathToFileURL(archive) })).close();
    expect(readdirSync(archive)).not.toEqual([]);
    expect(openEntries(archive)).toEqual([]);
  });
});
