import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TransactionBody, TransactionError } from '@flotilla/transaction';
import { expect, test, vi } from 'vitest';
import { open } from '../../src/index.ts';
import { temporaryDirectory } from '../databases.ts';

test('text gives text and bytes give bytes, in the order of the keys', async () => {
  await using db = await open();
  await db.put('b', 'é');
  await db.put(Uint8Array.of(0x61), Uint8Array.of(0xff));
  expect(await db.get('b')).toBe('é');
  expect(await db.get(Buffer.from('b'))).toEqual(Buffer.from('é'));
  expect(await db.get('absent')).toBeUndefined();
  await expect(db.get('a')).rejects.toMatchObject({ code: 'notText' });
  expect(await db.bytes.get('a')).toEqual(Uint8Array.of(0xff));
  const keys: string[] = [];
  for await (const { key } of db.bytes.scan()) keys.push(Buffer.from(key).toString());
  expect(keys).toEqual(['a', 'b']);
  await db.delete('a');
  const pairs: unknown[] = [];
  for await (const pair of db.scan({ prefix: 'b', limit: 5 })) pairs.push(pair);
  expect(pairs).toEqual([{ key: 'b', value: 'é' }]);
  await expect(db.put('\ud800', '')).rejects.toThrow('surrogate');
});

test('deletePrefix removes the keys with a prefix, and refuses an empty one', async () => {
  await using db = await open();
  for (const key of ['job/1', 'job/2', 'job0']) await db.put(key, 'v');
  await expect(db.deletePrefix('')).rejects.toThrow('every key');
  expect(await db.deletePrefix('job/')).toBe(2);
  expect([await db.get('job/1'), await db.get('job0')]).toEqual([undefined, 'v']);
});

test('open says that its first argument is the directory', async () => {
  await expect(open({ dir: 'data' } as never)).rejects.toThrow(/^the directory must be a string.*got object$/);
});

test('data, configuration and what a lock guards are there after a close', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'flotilla-open-'));
  try {
    const first = await open(directory);
    await first.put('ship', 'Endurance');
    await first.config.set('limits', '10');
    const lock = await first.locks.acquire('nightly');
    expect(lock.isHeld).toBe(true);
    await first.close();
    await first.close();
    await using second = await open(directory);
    expect(await second.get('ship')).toBe('Endurance');
    expect((await second.config.get('limits'))?.value).toBe('10');
    const again = await second.locks.tryAcquire('nightly');
    expect(again?.isHeld).toBe(true);
    await again?.release();
    await expect(open(directory)).rejects.toMatchObject({ code: 'engineLocked' });
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
});

test('transactions change several keys at once, apart from those of put, and are there after a close', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'flotilla-open-'));
  try {
    const first = await open(directory);
    await first.put('alice', 'raw');
    const take = async (from: string, to: string): Promise<number> => {
      return first.transaction(async (tx) => {
        const [left, right] = await tx.getMany([from, to]);
        tx.put(from, String(Number(left ?? 100) - 10));
        tx.put(to, String(Number(right ?? 100) + 10));
        return tx.attempt;
      });
    };
    await Promise.all([take('alice', 'bob'), take('bob', 'carol'), take('carol', 'alice'), take('alice', 'carol')]);
    await expect(first.transaction(async (tx) => tx.put('', 'x'))).rejects.toMatchObject({ code: 'invalidArgument' });
    const misspelt = { isolation: 'serialisable' as 'serializable' };
    await expect(first.begin(misspelt)).rejects.toMatchObject({ code: 'invalidArgument' });
    await first.close();
    await expect(first.begin()).rejects.toMatchObject({ code: 'closed' });
    await using second = await open(directory);
    const view = await second.snapshot();
    expect(await view.getMany(['alice', 'bob', 'carol'])).toEqual(['90', '100', '110']);
    {
      await using tx = await second.begin();
      expect(await tx.getForUpdate('alice')).toBe('90');
      tx.delete('alice');
    }
    expect(await (await second.snapshot()).get('alice')).toBe('90');
    expect(await second.get('alice')).toBe('raw');
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
});

test('a transaction takes keys up to their limit, and no text that would be stored changed', async () => {
  await using db = await open();
  const put = (key: string) => db.transaction(async (tx) => tx.put(key, '⛵😀'));
  const longest = 'k'.repeat(8 * 1024);
  await put(longest);
  expect(await db.transaction((tx) => tx.get(longest))).toBe('⛵😀');
  for (const key of [`${longest}k`, '\ud800'])
    await expect(put(key)).rejects.toMatchObject({ code: 'invalidArgument' });
});

test('transactions of `bytes` read what is no text', async () => {
  await using db = await open();
  await db.bytes.transaction(async (tx: TransactionBody<Uint8Array>) => tx.put('picture', Uint8Array.of(0xff)));
  await expect(db.transaction((tx) => tx.get('picture'))).rejects.toThrow('db.bytes');
  expect(await (await db.bytes.snapshot()).get('picture')).toEqual(Buffer.of(0xff));
  await using tx = await db.bytes.begin();
  expect(await tx.getForUpdate('picture')).toEqual(Buffer.of(0xff));
});

test('parts that are first used after the close say that they are closed', async () => {
  const db = await open();
  await db.close();
  await expect(db.transaction(async (tx) => tx.put('a', 'b'))).rejects.toMatchObject({ code: 'closed' });
  await expect(db.bytes.snapshot()).rejects.toMatchObject({ code: 'closed' });
  await expect(async () => db.config.get('a')).rejects.toThrow(/closed/);
});

test('a program that runs for a moment collects the versions that are overdue', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'flotilla-open-'));
  try {
    const first = await open(directory);
    await first.transaction(async (tx) => tx.put('a', 'old'));
    await first.close();
    vi.setSystemTime(Date.now() + 3_600_000);
    await using second = await open(directory);
    const readPast = async () => {
      await using past = await second.snapshot({ agoMs: 1_800_000 });
      return await past.get('a').catch(({ code }: TransactionError) => code);
    };
    await expect.poll(readPast, { timeout: 60_000 }).toBe('snapshotExpired');
    expect(await second.transaction((tx) => tx.get('a'))).toBe('old');
  } finally {
    vi.useRealTimers();
    await rm(directory, { recursive: true, force: true });
  }
});

test('open says so when its path is a file or lies below one', async () => {
  const file = join(await temporaryDirectory(), 'data.db');
  await writeFile(file, 'text');
  for (const path of [file, join(file, 'below')]) {
    const message = expect.stringContaining('a database needs a directory');
    await expect(open(path)).rejects.toMatchObject({ name: 'EngineError', code: 'engineIo', path, message });
  }
});
