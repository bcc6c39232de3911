import { readdir, readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { open } from '../../src/index.ts';
import { closedAfterTest, databases, temporaryDirectory } from '../databases.ts';

const withNode = async () => closedAfterTest(await open(await temporaryDirectory(), { listen: '127.0.0.1:0' }));

describe.each([...databases, ['with a node inside', withNode] as const])('a backup %s', (_, openDatabase) => {
  test('has all kinds of keys, and one that fails leaves no file', async () => {
    const db = await openDatabase();
    const directory = await temporaryDirectory();
    const file = join(directory, 'all.backup');
    await db.put('raw', 'first value');
    await db.collection('orders').put('1', 'second value');
    await db.config.set('limits', 'third value');

    const stop = new AbortController();
    const stopped = db.backup(file, { signal: stop.signal, onProgress: () => stop.abort() });
    await expect(stopped).rejects.toMatchObject({ code: 'cancelled' });
    await expect(db.backup(directory)).rejects.toMatchObject({
      code: 'fileNotWritten',
      message: `cannot write ${directory}: it is a directory`,
    });
    expect(await readdir(directory)).toEqual([]);

    const { bytes } = await db.backup(file);
    expect(bytes).toBe((await stat(file)).size);
    const content = await readFile(file, 'latin1');
    for (const value of ['first value', 'second value', 'third value']) expect(content).toContain(value);

    await db.close();
    await expect(db.backup(file)).rejects.toMatchObject({ code: 'closed' });
  });
});
