import { createHash } from 'node:crypto';
import { mkdtemp, readdir, readFile, realpath, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { open } from '../../src/index.ts';
import { collect } from '../databases.ts';

const keys = Array.from({ length: 300 }, (_, number) => `key-${String(number).padStart(3, '0')}`);
const valueFor = (space: string, key: string) => createHash('sha512').update(`${space} ${key}`).digest('base64');

let directory: string;
let warnings: string[];
beforeEach(async () => {
  directory = await realpath(await mkdtemp(join(tmpdir(), 'flotilla-damage-test-')));
  warnings = [];
  vi.spyOn(process, 'emitWarning').mockImplementation((text) => void warnings.push(String(text)));
  const db = await open(directory);
  await Promise.all(keys.map((key) => db.put(key, valueFor('raw', key))));
  await db.transaction(async (transaction) => {
    for (const key of keys) await transaction.put(key, valueFor('transaction', key));
  });
  await db.close();
  // The second start turns LevelDB's log into a table.
  await (await open(directory)).close();
});
afterEach(async () => {
  vi.restoreAllMocks();
  await rm(directory, { recursive: true });
});

/** Flips a bit in the first file of the kv database that has the text. */
async function flip(text: string): Promise<string> {
  for (const name of await readdir(join(directory, 'kv'))) {
    const file = join(directory, 'kv', name);
    const bytes = await readFile(file).catch(() => Buffer.alloc(0));
    const at = name.startsWith('LOG') ? -1 : bytes.indexOf(text);
    if (at < 0) continue;
    await writeFile(file, bytes.fill(bytes[at]! ^ 1, at, at + 1));
    return file;
  }
  throw new Error(`no file has ${text}`);
}

test('a damaged table refuses its keys at once, warns once, and serves the others', async () => {
  const file = await flip(valueFor('raw', 'key-150'));
  await flip(valueFor('transaction', 'key-150'));
  // A call that retried would outlast the test.
  await using db = await open(directory, { timeoutMs: 3_600_000 });
  const refusal = { code: 'damaged', message: expect.stringMatching(/\.ldb is damaged.*flotilla check/) };
  await expect(db.get('key-150')).rejects.toMatchObject({ message: expect.stringMatching(/raw keys from "key-/) });
  await expect(db.get('key-150')).rejects.toMatchObject(refusal);
  await expect(collect(db.scan())).rejects.toMatchObject(refusal);
  await expect(collect(db.scan({ reverse: true }))).rejects.toMatchObject(refusal);
  expect(await db.get('key-299')).toBe(valueFor('raw', 'key-299'));
  expect(await collect(db.scan({ prefix: 'key-0' }))).toHaveLength(100);

  await expect(db.transaction((transaction) => transaction.get('key-150'))).rejects.toMatchObject(refusal);
  await expect(db.transaction((transaction) => collect(transaction.scan()))).rejects.toMatchObject(refusal);
  await expect(db.transaction(async (transaction) => transaction.put('key-150', 'blind'))).rejects.toMatchObject(
    refusal,
  );
  await db.transaction(async (transaction) => transaction.put('key-001', `${await transaction.get('key-001')}!`));
  expect(await (await db.snapshot()).get('key-001')).toBe(`${valueFor('transaction', 'key-001')}!`);
  expect(warnings).toEqual([expect.stringContaining(file)]);
});

test('a damaged manifest is refused with the file, the keys and what to do', async () => {
  const file = await flip('leveldb.BytewiseComparator');
  const error = await open(directory).catch((thrown) => thrown);
  expect(error).toMatchObject({ code: 'engineCorrupted', damage: [{ file }] });
  expect(error.message).toMatch(/MANIFEST-\d+ is damaged: .*any key may be affected.*flotilla check --data-dir/);
});
