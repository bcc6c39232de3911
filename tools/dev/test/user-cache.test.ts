import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { cacheFolder, findKept, keep } from '../src/user-cache.mjs';

const dayMs = 86_400_000;
let home: string;

beforeEach(() => {
  home = mkdtempSync(join(tmpdir(), 'flotilla-cache-'));
  vi.stubEnv('XDG_CACHE_HOME', home);
});
afterEach(() => {
  vi.unstubAllEnvs();
  vi.restoreAllMocks();
  rmSync(home, { recursive: true });
});

const writing = (text: string) => async (folder: string) => {
  mkdirSync(join(folder, 'bin'), { recursive: true });
  writeFileSync(join(folder, 'bin', 'tool'), text);
};
const textOf = (name: string) => readFileSync(join(findKept(name)!.folder, 'bin', 'tool'), 'utf8');

/** Begins an entry that is never finished, as a run does that is killed. */
function abandon(name: string): Promise<string> {
  return new Promise((resolve) => {
    void keep(name, (folder) => writing('half')(folder).then(() => new Promise(() => resolve(folder))));
  });
}

test('an entry is found only by its own name, and only once it is whole', async () => {
  await abandon('tool');
  await expect(
    keep('tool', (folder) => writing('bad')(folder).then(() => Promise.reject(new Error('no')))),
  ).rejects.toThrow('no');
  expect(findKept('tool')).toBeUndefined();
  expect(readdirSync(cacheFolder())).toHaveLength(1);
  await keep('tool', writing('whole'));
  await abandon('tool');
  expect(textOf('tool')).toBe('whole');
  expect(findKept('too')).toBeUndefined();
});

test('makers at the same time do not disturb each other', async () => {
  const folders = await Promise.all(['a', 'b'].map((text) => keep('tool', writing(text))));
  expect(folders.map((folder) => readFileSync(join(folder, 'bin', 'tool'), 'utf8'))).toEqual(['a', 'b']);
  expect(folders).toContain(findKept('tool')?.folder);
});

test('an entry that has lost a file, or a part of one, is not used', async () => {
  const file = join(await keep('tool', writing('whole')), 'bin', 'tool');
  writeFileSync(file, '');
  expect(findKept('tool')).toBeUndefined();
  rmSync(file);
  expect(findKept('tool')).toBeUndefined();
});

test('entries tell their age, and go when they are abandoned or long unused', async () => {
  const [unused, abandoned] = [await keep('tool', writing('old')), await abandon('other')];
  const nowMs = Date.now();
  const clock = vi.spyOn(Date, 'now').mockReturnValue(nowMs + 2 * dayMs);
  expect(findKept('tool')?.ageDays).toBeCloseTo(2, 1);
  await keep('third', writing(''));
  expect([existsSync(unused), existsSync(abandoned)]).toEqual([true, false]);
  clock.mockReturnValue(nowMs + 15 * dayMs);
  await keep('third', writing(''));
  expect(existsSync(unused)).toBe(false);
});
