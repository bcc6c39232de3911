import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { ArchiveFiles, accessArchive } from '@flotilla/archive';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { expect, onTestFinished, test, vi } from 'vitest';
import { type OpenOptions, open, restore } from '../../src/index.ts';
import { temporaryDirectory } from '../databases.ts';

const dayMs = 86_400_000;

/** An archive in a directory, and databases beside it. */
async function place() {
  const root = await temporaryDirectory();
  const url = join(root, 'archive');
  const runtime = createSystemRuntime({ logger: silentLogger });
  const files = new ArchiveFiles(await accessArchive({ url }, {}, runtime), runtime, new AbortController().signal);
  const lastFile = async () => files.readChanges((await files.sequences()).at(-1) as number);
  const notes = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  onTestFinished(() => notes.mockRestore());
  return {
    files,
    url,
    copy: (name: string) => restore(url, join(root, name)),
    /** Opens and closes a database, and resolves with the days that its writer has kept. */
    async keptDays(name: string, keep?: string, options: OpenOptions = {}): Promise<number> {
      await (await open(join(root, name), { ...options, archive: { url, keep }, timeoutMs: 60_000 })).close();
      return ((await lastFile()).header.keepMs as number) / dayMs;
    },
  };
}

test.each([{}, { listen: '127.0.0.1:0' }])('with %j an open without keep takes the stored value', async (options) => {
  const { copy, keptDays } = await place();
  expect(await keptDays('data', undefined, options)).toBe(7);
  expect(await keptDays('data', '90d', options)).toBe(90);
  expect(await keptDays('data', undefined, options)).toBe(90);
  await copy('copy');
  expect(await keptDays('copy', undefined, options)).toBe(90);
  expect(await keptDays('copy', '2d', options)).toBe(2);
  expect(await keptDays('copy', undefined, options)).toBe(2);
});

test('an archive of release 0.8 has its keep in the manifests', async () => {
  const { copy, files, keptDays, url } = await place();
  await keptDays('data', '90d');
  const name = `changes/${(await readdir(join(url, 'changes'), { recursive: true })).sort().at(-1)}`;
  const content = await files.read(name);
  content.write('"unused"', content.indexOf('"keepMs"'));
  await files.remove(name);
  await files.create(name, await files.seal(name, content));
  await copy('copy');
  expect(await keptDays('copy')).toBe(90);
});
