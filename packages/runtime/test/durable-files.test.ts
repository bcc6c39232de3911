import {
  promises as fs,
  mkdirSync,
  mkdtempSync,
  type PathLike,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import {
  makeDirectoryDurably,
  removeDrafts,
  renameFile,
  replaceFileDurably,
  syncDirectory,
  syncFile,
} from '../src/durable-files.ts';

/** The real file system, with a record of its syncs and renames, which a test can make fail. */
const disk = {
  root: '',
  steps: [] as string[],
  failureOf: (_step: string): string | undefined => undefined,
};

const { open, rename } = fs;

function nameOf(path: PathLike): string {
  return (relative(disk.root, String(path)) || '.').replaceAll('\\', '/').replace(/\.\w+\.tmp$/, '.tmp');
}

function take(step: string): void {
  const code = disk.failureOf(step);
  if (code !== undefined) throw Object.assign(new Error(code), { code });
  disk.steps.push(step);
}

// `vi.mock` does not reach a module that Node has loaded, as it has under `npm test`.
function recordSteps(): void {
  vi.spyOn(fs, 'open').mockImplementation(async (path, flags, mode) => {
    // As on Windows, a directory can be opened for writing.
    const isDirectory = statSync(path, { throwIfNoEntry: false })?.isDirectory();
    const handle = await open(path, isDirectory ? 'r' : flags, mode);
    return Object.assign(handle, { sync: async () => take(`sync ${nameOf(path)} ${flags}`) });
  });
  vi.spyOn(fs, 'rename').mockImplementation(async (from, to) => {
    take(`rename ${nameOf(from)} ${nameOf(to)}`);
    await rename(from, to);
  });
  syncBuiltinESMExports();
}

const inside = (...names: string[]) => join(disk.root, ...names);
const platform = process.platform;

beforeEach(() => {
  Object.assign(disk, { root: mkdtempSync(join(tmpdir(), 'durable-')), steps: [], failureOf: () => undefined });
  recordSteps();
});

afterEach(() => {
  vi.restoreAllMocks();
  syncBuiltinESMExports();
  Object.defineProperty(process, 'platform', { value: platform });
  rmSync(disk.root, { recursive: true });
});

describe('syncFile', () => {
  it('syncs through a handle that may write, and leaves the content', async () => {
    writeFileSync(inside('a'), 'kept');
    await syncFile(inside('a'));
    expect(disk.steps).toEqual(['sync a r+']);
    expect(readFileSync(inside('a'), 'utf8')).toBe('kept');
  });

  it('rejects for a missing file, and does not create it', async () => {
    await expect(syncFile(inside('a'))).rejects.toMatchObject({ code: 'ENOENT' });
    expect(readdirSync(disk.root)).toEqual([]);
  });
});

describe('syncDirectory', () => {
  it('opens the directory for writing where a read-only handle cannot be flushed', async () => {
    disk.failureOf = (step) => (step === 'sync . r' ? 'EPERM' : undefined);
    await syncDirectory(disk.root);
    expect(disk.steps).toEqual(['sync . r+']);
  });

  it.each(['EPERM', 'EINVAL', 'ENOTSUP', 'EISDIR'])('resolves where every flush is refused with %s', async (code) => {
    disk.failureOf = () => code;
    await expect(syncDirectory(disk.root)).resolves.toBeUndefined();
  });

  it.each(['EIO', 'ENOSPC', 'EROFS', 'EMFILE'])('rejects with %s, at either attempt', async (code) => {
    disk.failureOf = () => code;
    await expect(syncDirectory(disk.root)).rejects.toMatchObject({ code });
    disk.failureOf = (step) => (step === 'sync . r' ? 'EPERM' : code);
    await expect(syncDirectory(disk.root)).rejects.toMatchObject({ code });
  });
});

describe('makeDirectoryDurably', () => {
  it('syncs the parent of every directory that it made', async () => {
    await makeDirectoryDurably(inside('a', 'b', 'c'));
    expect(disk.steps).toEqual(['sync a/b r', 'sync a r', 'sync . r']);
    expect(statSync(inside('a', 'b', 'c')).isDirectory()).toBe(true);
  });

  it('syncs the parent of a directory that exists, unless the parent is on a read-only file system', async () => {
    mkdirSync(inside('a'));
    await makeDirectoryDurably(inside('a'));
    expect(disk.steps).toEqual(['sync . r']);
    disk.failureOf = () => 'EROFS';
    await makeDirectoryDurably(inside('a'));
    await expect(makeDirectoryDurably(inside('b'))).rejects.toMatchObject({ code: 'EROFS' });
  });
});

describe('replaceFileDurably', () => {
  it('syncs the content, renames, and then syncs the name', async () => {
    writeFileSync(inside('a'), 'old');
    await replaceFileDurably(inside('a'), 'new', 0o600);
    expect(disk.steps).toEqual(['sync a.tmp wx', 'rename a.tmp a', 'sync . r']);
    expect(readFileSync(inside('a'), 'utf8')).toBe('new');
    if (platform !== 'win32') expect(statSync(inside('a')).mode & 0o777).toBe(0o600);
  });

  it.each(['sync a.tmp wx', 'rename a.tmp a'])('leaves only the old file when "%s" fails', async (failing) => {
    writeFileSync(inside('a'), 'old');
    disk.failureOf = (step) => (step === failing ? 'EIO' : undefined);
    await expect(replaceFileDurably(inside('a'), 'new')).rejects.toMatchObject({ code: 'EIO' });
    expect(readdirSync(disk.root)).toEqual(['a']);
    expect(readFileSync(inside('a'), 'utf8')).toBe('old');
  });

  it('writes its draft again if that is removed as the remains of a crash', async () => {
    writeFileSync(inside('notes.tmp'), 'mine');
    vi.mocked(fs.rename).mockImplementationOnce(async (from, to) => {
      await removeDrafts(disk.root);
      await rename(from, to);
    });
    await replaceFileDurably(inside('a'), 'new');
    expect(disk.steps).toEqual(['sync a.tmp wx', 'sync a.tmp wx', 'rename a.tmp a', 'sync . r']);
    expect(readdirSync(disk.root).sort()).toEqual(['a', 'notes.tmp']);
    expect(readFileSync(inside('a'), 'utf8')).toBe('new');
  });
});

describe('renameFile', () => {
  it('tries again after a refusal on Windows, and only there', async () => {
    writeFileSync(inside('a'), '');
    const refusals = ['EPERM', 'EPERM', 'EBUSY'];
    disk.failureOf = () => refusals.shift();
    Object.defineProperty(process, 'platform', { value: 'linux' });
    await expect(renameFile(inside('a'), inside('b'))).rejects.toMatchObject({ code: 'EPERM' });
    Object.defineProperty(process, 'platform', { value: 'win32' });
    await renameFile(inside('a'), inside('b'));
    expect(readdirSync(disk.root)).toEqual(['b']);
  });
});
