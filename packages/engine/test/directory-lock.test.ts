import { fork, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, readdir, readFile, rename, rm, stat, symlink } from 'node:fs/promises';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import { openClassicLevelEngine } from '../src/classic-level-engine.ts';
import { lockDirectory } from '../src/directory-lock.ts';
import { spillFolder } from '../src/value-spill.ts';
import { makeTemporaryDirectory } from './temporary-directory.ts';

const locked = { code: 'engineLocked' };
let root: string;
let path: string;
beforeEach(async () => {
  root = await makeTemporaryDirectory();
  path = join(root, 'data');
  await mkdir(path);
  return () => rm(root, { recursive: true, force: true });
});

async function opened(options: Parameters<typeof openClassicLevelEngine>[0]) {
  const engine = await openClassicLevelEngine(options);
  onTestFinished(() => engine.close());
  return engine;
}

test('a symbolic link names the same database, which has one owner', async () => {
  const link = join(root, 'link');
  await symlink(path, link, 'junction');
  const owner = await openClassicLevelEngine({ path });
  await expect(openClassicLevelEngine({ path: link })).rejects.toMatchObject(locked);
  const shared = await openClassicLevelEngine({ path: link, shared: true });
  const batch = shared.batch();
  batch.put(Buffer.from('key'), Buffer.from('value'));
  await shared.write(batch, { sync: false });
  expect(String(owner.getSync(Buffer.from('key')))).toBe('value');
  await Promise.all([owner.close(), shared.close()]);
});

// Windows lets nobody read LevelDB's LOCK, or rename a directory with open files.
describe.skipIf(process.platform === 'win32')('an open database', () => {
  test('stays locked after its process has copied it, and is free once that process is killed', async () => {
    const holder = fork(new URL('./open-and-copy.mjs', import.meta.url), [path], { execArgv: [] });
    const ended = once(holder, 'exit');
    try {
      expect(await Promise.race([once(holder, 'message'), ended])).toEqual(['copied', undefined]);
      await expect(openClassicLevelEngine({ path })).rejects.toMatchObject(locked);
      await (await openClassicLevelEngine({ path: `${path}-copy`, createIfMissing: false })).close();
    } finally {
      holder.kill('SIGKILL');
      await ended;
    }
    await (await openClassicLevelEngine({ path, createIfMissing: false })).close();
  });

  test("is left as it is while a process holds LevelDB's lock alone, as the oldest versions do", async () => {
    const program = `const level = new (require('classic-level').ClassicLevel)(process.argv[1]);
      level.open().then(() => console.log('open')); process.stdin.on('data', () => level.close());`;
    const holder = spawn(process.execPath, ['-e', program, path], { cwd: new URL('.', import.meta.url) });
    const ended = once(holder, 'exit');
    try {
      expect(String(await Promise.race([once(holder.stdout, 'data'), ended]))).toBe('open\n');
      await mkdir(join(path, spillFolder));
      await expect(openClassicLevelEngine({ path })).rejects.toMatchObject(locked);
      expect(await readdir(path)).toContain(spillFolder);
    } finally {
      holder.kill('SIGKILL');
      await ended;
    }
    await opened({ path });
  });

  test('stays locked under a new name', async () => {
    await opened({ path });
    await rename(path, join(root, 'moved'));
    await expect(openClassicLevelEngine({ path: join(root, 'moved') })).rejects.toMatchObject(locked);
  });
});

describe.runIf(process.platform === 'linux').each([
  ['with the command flock', undefined],
  ['without that command', []],
  ['with a command that fails', ['/bin/ls']],
])('the lock %s', (_, commands) => {
  test('holds although its file is read, concerns one directory, and can be taken again after its release', async () => {
    const unlock = await lockDirectory(path, commands);
    for (const name of await readdir(path)) await readFile(join(path, name));
    await expect(lockDirectory(path, commands)).rejects.toMatchObject(locked);
    (await lockDirectory(root, commands))();
    unlock();
    (await lockDirectory(path, commands))();
  });
});

describe.runIf(process.platform === 'linux')('the lock', () => {
  test('of a process with the command flock keeps out a process without it', async () => {
    onTestFinished(await lockDirectory(path));
    await expect(lockDirectory(path, [])).rejects.toMatchObject(locked);
  });

  test('respects the socket name that release 0.8 holds', async () => {
    (await lockDirectory(path))();
    const { dev, ino } = await stat(join(path, 'LAST-SAFE-MANIFEST.lock'), { bigint: true });
    const holder = createServer().listen(`\0flotilla-lock-${dev}-${ino}`);
    await once(holder, 'listening');
    await expect(lockDirectory(path)).rejects.toMatchObject(locked);
    holder.close();
    (await lockDirectory(path))();
  });
});
