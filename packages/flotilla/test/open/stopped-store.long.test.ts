import { spawnSync } from 'node:child_process';
import { cp, readdir, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test, vi } from 'vitest';
import { open } from '../../src/index.ts';
import { closedAfterTest, collect, temporaryDirectory, warningsOf } from '../databases.ts';

const entry = JSON.stringify(new URL('../../dist/main/index.js', import.meta.url));
const ways = { alone: {}, shared: { shared: true }, 'as a node': { listen: '127.0.0.1:0' } };

/** Writes without a free descriptor until a put fails, frees the descriptors, and goes on. The working directory changes meanwhile. */
const program = `
  import { randomBytes } from 'node:crypto';
  import { closeSync, openSync } from 'node:fs';
  import { open } from ${entry};
  process.chdir(process.argv[1]);
  const db = await open('data', JSON.parse(process.argv[2]));
  process.chdir('data');
  const notes = db.collection('notes', { values: 'bytes' });
  await notes.put('small', Buffer.of(1));
  const taken = [];
  const takeAll = () => {
    try {
      for (;;) taken.push(openSync('/dev/null'));
    } catch {}
  };
  let written = 0;
  let during;
  for (; written < 100 && during === undefined; written += 1) {
    takeAll();
    await notes.put('large ' + written, randomBytes(1e6), { timeoutMs: 3_000 }).catch(({ message }) => (during = message));
  }
  const read = await notes.get('small', { timeoutMs: 500 }).catch(({ message }) => message);
  taken.forEach((descriptor) => closeSync(descriptor));
  await notes.put('after', Buffer.of(2), { timeoutMs: 60_000 });
  const kept = await notes.getMany(Array.from({ length: written - 1 }, (_, at) => 'large ' + at));
  await db.close();
  console.log(JSON.stringify({ during, read, lost: kept.filter((value) => value?.length !== 1e6).length }));`;

test.runIf(process.platform === 'linux').each(Object.entries(ways))(
  'a store that cannot make its next file says why, and goes on when descriptors are free: %s',
  async (_way, options) => {
    const directory = await temporaryDirectory();
    const node = [process.execPath, '--input-type=module', '--eval', program, directory, JSON.stringify(options)];
    const args = ['-c', 'ulimit -n 400 && exec "$@"', 'sh', ...node];
    const { status, stderr, stdout } = spawnSync('sh', args, { encoding: 'utf8', timeout: 120_000 });
    expect(status, stderr).toBe(0);
    const cause = expect.stringMatching(/too many open files/i);
    expect(JSON.parse(stdout)).toEqual({ during: cause, read: cause, lost: 0 });
  },
);

describe.skipIf(process.platform === 'win32')('a database whose files go while it is open', () => {
  const deleteIn = async (folder: string): Promise<void> => {
    for (const name of await readdir(folder)) await rm(join(folder, name), { recursive: true, force: true });
  };

  test.each([
    ['log', 'alone'],
    ['kv', 'shared'],
    ['scheduler', 'alone'],
    ['log', 'as a node'],
    ['scheduler', 'as a node'],
  ] as const)('stops without the files of %s, %s', async (folder, way) => {
    const warnings = warningsOf('FLOTILLA_NODE_STOPPED');
    const directory = await temporaryDirectory();
    const db = closedAfterTest(await open(directory, ways[way]));
    const orders = db.collection('orders');
    await orders.put('earlier', 1);
    await deleteIn(join(directory, folder));
    await expect.poll(() => warnings, { timeout: 20_000 }).toEqual([expect.stringContaining('deleted or moved')]);
    await expect(orders.put('later', 2, { timeoutMs: 1_000 })).rejects.toThrow('deleted or moved');
    await expect(db.put('later', '2', { timeoutMs: 1_000 })).rejects.toThrow('deleted or moved');
  });

  test('stops when a copy takes the place of its directory, and leaves that copy whole', async () => {
    const warnings = warningsOf('FLOTILLA_NODE_STOPPED');
    const root = await temporaryDirectory();
    const directory = join(root, 'data');
    await (await open(join(root, 'other'))).close();
    const db = closedAfterTest(await open(directory));
    await db.put('a', '1');
    await rename(directory, join(root, 'old'));
    await rename(join(root, 'other'), directory);
    await expect.poll(() => warnings, { timeout: 20_000 }).toEqual([expect.stringContaining('while in use')]);
    await expect(db.put('a', '2')).rejects.toMatchObject({ code: 'damaged' });
    await db.close();
    expect(await closedAfterTest(await open(directory)).get('a')).toBeUndefined();
  });
});

test.each(['alone', 'as a node'] as const)(
  'a scheduler that is older than the data hides no write: %s',
  async (way) => {
    const root = await temporaryDirectory();
    const [directory, earlier] = [join(root, 'data'), join(root, 'earlier')];
    const write = async (state: string): Promise<void> => {
      await using db = await open(directory, ways[way]);
      await db.collection('orders').put('1042', state);
    };
    await write('packed');
    await cp(join(directory, 'scheduler'), earlier, { recursive: true });
    const { now } = Date;
    const ahead = vi.spyOn(Date, 'now').mockImplementation(() => now() + 60_000);
    await write('shipped').finally(() => ahead.mockRestore());
    await rm(join(directory, 'scheduler'), { recursive: true });
    await rename(earlier, join(directory, 'scheduler'));
    await using db = await open(directory, ways[way]);
    expect(await collect(db.collection('orders').scan())).toMatchObject([{ value: 'shipped' }]);
  },
);
