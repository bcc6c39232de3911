import { mkdtempSync, rmSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { BoltReader } from '../src/snapshot/bolt-reader.ts';
import { BoltWriter } from '../src/snapshot/bolt-writer.ts';
import { checkBoltFile } from './bolt-invariants.ts';

async function writeDatabase(buckets: Readonly<Record<string, readonly (readonly [string, Buffer])[]>>) {
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-bolt-'));
  const file = await open(join(directory, 'db'), 'wx+');
  onTestFinished(async () => {
    await file.close();
    rmSync(directory, { recursive: true });
  });
  const writer = new BoltWriter(file);
  for (const [name, pairs] of Object.entries(buckets)) {
    const bucket = writer.bucket(name);
    for (const [key, value] of pairs) await bucket.put(Buffer.from(key), value);
    await bucket.end();
  }
  return { file, bytes: await writer.finish() };
}

async function readBucket(reader: BoltReader, name: string): Promise<(readonly [string, Buffer])[]> {
  const pairs: (readonly [string, Buffer])[] = [];
  for await (const { key, value } of reader.bucket(name)) pairs.push([key.toString(), value]);
  return pairs;
}

test('reads what it has written: no pair, many levels of pages, values of many pages', async () => {
  const many = Array.from(
    { length: 30_000 },
    (_, index) => [`key-${String(index).padStart(9, '0')}`, Buffer.from(`${index}`)] as const,
  );
  const large = [
    ['a', Buffer.alloc(100_000, 1)],
    ['b', Buffer.alloc(0)],
    ['c', Buffer.alloc(4_096, 2)],
  ] as const;
  const { file, bytes } = await writeDatabase({ many, large, empty: [] });
  expect((await file.stat()).size).toBe(bytes);
  const reader = await BoltReader.open(file);
  expect(await readBucket(reader, 'many')).toEqual(many);
  expect(await readBucket(reader, 'large')).toEqual(large);
  expect(await readBucket(reader, 'empty')).toEqual([]);
  expect(await readBucket(reader, 'missing')).toEqual([]);
});

// Each pair fills a leaf, and the length of the keys decides how many children fill a branch.
test.each([
  { children: 2, keyBytes: 3_000, counts: upTo(35), levels: 5 },
  { children: 3, keyBytes: 1_200, counts: upTo(60), levels: 5 },
  { children: 5, keyBytes: 750, counts: upTo(60), levels: 4 },
  { children: 123, keyBytes: 17, counts: [122, 123, 124, 125, 246, 247, 248], levels: 3 },
])("every tree with $children children to a branch has bbolt's invariants", async ({ keyBytes, counts, levels }) => {
  const value = Buffer.alloc(4_000 - keyBytes);
  const pairsOf = (count: number) => upTo(count).map((index) => [`${index}`.padStart(keyBytes, '0'), value] as const);
  // The buckets of one file: the page that lists them overflows too.
  const { file } = await writeDatabase(
    Object.fromEntries(counts.map((count) => [`${count}`.padEnd(99), pairsOf(count)])),
  );
  const buckets = checkBoltFile(await file.readFile());
  expect(counts.map((count) => buckets.get(`${count}`.padEnd(99))?.pairs)).toEqual(counts);
  expect(Math.max(...[...buckets.values()].map((bucket) => bucket.levels))).toBeGreaterThanOrEqual(levels);
});

function upTo(count: number): number[] {
  return Array.from({ length: count }, (_, index) => index);
}

test('says of a damaged file that it is damaged, whatever is wrong', async () => {
  const pairs = Array.from({ length: 300 }, (_, index) => [String(index).padStart(4, '0'), Buffer.alloc(50)] as const);
  const { file, bytes } = await writeDatabase({ pairs });
  const whole = Buffer.alloc(bytes);
  await file.read(whole, 0, bytes, 0);
  for (let position = 8; position < bytes; position += 97) {
    await file.write(Buffer.from([0xff]), 0, 1, position);
    await BoltReader.open(file)
      .then((reader) => readBucket(reader, 'pairs'))
      .catch((error: unknown) => expect(error).toMatchObject({ name: 'SnapshotError' }));
    await file.write(whole, position, 1, position);
  }
});

test.each([
  ['a branch that names one child twice', 'has two parents', (page: Buffer) => page.copy(page, 40, 24, 32)],
  ['a page that is longer than the file', 'is too long', (page: Buffer) => page.writeUInt32LE(200_000, 12)],
])('refuses %s', async (_what, words, harm) => {
  const pairs = Array.from({ length: 300 }, (_, index) => [String(index).padStart(4, '0'), Buffer.alloc(50)] as const);
  const { file, bytes } = await writeDatabase({ pairs });
  // The bucket's only branch stands before the last page, which lists the buckets.
  const { buffer: branch } = await file.read(Buffer.alloc(4_096), 0, 4_096, bytes - 8_192);
  harm(branch);
  await file.write(branch, 0, 4_096, bytes - 8_192);
  await expect(readBucket(await BoltReader.open(file), 'pairs')).rejects.toThrow(words);
});
