import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { writeCheckedFile } from '@flotilla/runtime';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { checkCluster, openDataDirectory, recordIdentity } from '../src/data-directory.ts';
import { readMarker, updateMarker } from '../src/marker.ts';

let root: string;
beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), 'flotilla-node-'));
});
afterEach(() => rm(root, { recursive: true, force: true }));

test('makes a directory, marks it, and finds it again', async () => {
  const path = join(root, 'deep', 'data');
  const directory = await openDataDirectory(path);
  expect(directory.identity).toEqual({});
  expect(directory.kvPath).toBe(join(path, 'kv'));
  await recordIdentity(directory, { clusterId: 5, storeId: 2 });
  const again = await openDataDirectory(path);
  expect(again.identity).toMatchObject({ clusterId: 5, storeId: 2 });
  expect(await readFile(join(path, 'FLOTILLA'), 'utf8')).toMatch(
    /^\{"format":6,"clusterId":5,"storeId":2,"checksum":"[0-9a-f]{16}"\}\n$/,
  );
});

test('a marker keeps its format until it is given a later one, also beside other changes', async () => {
  await writeCheckedFile(join(root, 'FLOTILLA'), { format: 6 });
  await updateMarker(root, { clusterId: 5 });
  expect((await readMarker(root))?.marker).toEqual({ format: 6, clusterId: 5 });
  await Promise.all([updateMarker(root, { format: 7 }), updateMarker(root, { storeId: 2 })]);
  await updateMarker(root, { format: 6 });
  expect((await readMarker(root))?.marker).toEqual({ format: 7, clusterId: 5, storeId: 2 });
});

test('removes the drafts that a crash has left, and no file of the user', async () => {
  await openDataDirectory(root);
  for (const name of ['FLOTILLA.0a1b2c3d.tmp', 'MEMBERS.copy.99ffee00.tmp', 'notes.tmp'])
    await writeFile(join(root, name), '');
  await openDataDirectory(root);
  expect((await readdir(root)).sort()).toEqual(['FLOTILLA', 'FLOTILLA.copy', 'notes.tmp']);
});

test('leaves a directory with other things in it alone', async () => {
  await writeFile(join(root, 'notes.txt'), 'mine');
  await openDataDirectory(root);
  expect(await readFile(join(root, 'notes.txt'), 'utf8')).toBe('mine');
});

test('refuses databases without a marker', async () => {
  await mkdir(join(root, 'raft'));
  await expect(openDataDirectory(root)).rejects.toMatchObject({
    code: 'damagedData',
    exitCode: 65,
    message: `${root} holds raft but no FLOTILLA marker: either it is not a node's directory, or it lost a file`,
  });
});

test('refuses another format', async () => {
  await writeFile(join(root, 'FLOTILLA'), '{"format":9}');
  await expect(openDataDirectory(root)).rejects.toMatchObject({
    code: 'otherVersion',
    exitCode: 78,
    message: `${root} is of format 9; this version reads format 7`,
  });
});

test.each(['', '{', '{"format":"1"}', '[]', '{"format":4}', '{"format":3,"storeIe":2}'])(
  'refuses the marker %j',
  async (marker) => {
    await writeFile(join(root, 'FLOTILLA'), marker);
    await expect(openDataDirectory(root)).rejects.toMatchObject({ code: 'damagedData' });
  },
);

test('refuses a path that cannot be a directory', async () => {
  await writeFile(join(root, 'file'), '');
  await expect(openDataDirectory(join(root, 'file', 'data'))).rejects.toMatchObject({
    code: 'directoryNotWritable',
    exitCode: 73,
  });
});

test('refuses the scheduler of another cluster', async () => {
  const directory = await openDataDirectory(root);
  expect(() => checkCluster(directory, 6)).not.toThrow();
  const known = { ...directory, identity: { clusterId: 5, storeId: 1 } };
  expect(() => checkCluster(known, 5)).not.toThrow();
  expect(() => checkCluster(known, 6)).toThrow(`${root} belongs to cluster 5, but the scheduler is that of cluster 6`);
});

test('no flipped bit of the marker is believed: its copy is read, or else the directory is refused', async () => {
  const identity = { clusterId: 5, storeId: 2, address: '127.0.0.1:7410' };
  await recordIdentity(await openDataDirectory(root), identity);
  const path = join(root, 'FLOTILLA');
  const whole = await readFile(path);
  for (let bit = 0; bit < whole.length * 8; bit += 3) {
    const damaged = Buffer.from(whole);
    damaged[bit >> 3]! ^= 1 << (bit & 7);
    await writeFile(path, damaged);
    expect(await readMarker(root), `bit ${bit}`).toEqual({ marker: { format: 6, ...identity }, isFromCopy: true });
  }
  await rm(`${path}.copy`);
  await expect(openDataDirectory(root)).rejects.toMatchObject({ exitCode: 65, message: expect.stringContaining(path) });
});
