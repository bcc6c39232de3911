import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { BackupWriter, backupFormat } from '@flotilla/client';
import { flotillapb } from '@flotilla/protocol';
import { writeWholeFile } from '@flotilla/runtime';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { openBackup } from '../src/restore/backup-file.ts';

const header = flotillapb.BackupHeader.create({ format: backupFormat, id: Buffer.from('id'), clusterId: 7 });
const pageOf = (text: string): flotillapb.CutPage =>
  flotillapb.CutPage.create({ cf: 'default', pairs: [{ key: Buffer.from(text), value: Buffer.from(`${text}!`) }] });

let directory: string;
let path: string;
let bytes: Buffer;
beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'flotilla-backup-'));
  path = join(directory, 'whole');
  await writeWholeFile(path, async (write) => {
    const writer = new BackupWriter(write);
    await writer.begin(header);
    for (const text of ['one', 'two', 'three']) await writer.add(pageOf(text));
    await writer.end();
  });
  bytes = await readFile(path);
});
afterAll(() => rm(directory, { recursive: true, force: true }));

/** The keys of a backup, or why there are none. */
async function readKeys(content: Uint8Array): Promise<string[] | string> {
  const copy = join(directory, 'copy');
  await writeFile(copy, content);
  const keys: string[] = [];
  try {
    const file = await openBackup(copy);
    try {
      for await (const { page } of file.pages()) keys.push(...page.pairs.map(({ key }) => String(Buffer.from(key))));
    } finally {
      await file.close();
    }
    return keys;
  } catch (error) {
    return (error as Error).message.replace(copy, 'it');
  }
}

describe('a backup', () => {
  it('is read as it was written', async () => {
    expect(await readKeys(bytes)).toEqual(['one', 'two', 'three']);
    const file = await openBackup(path);
    expect(file.header).toEqual(header);
    await file.close();
  });

  it('is refused wherever a bit has changed', async () => {
    for (let position = 0; position < bytes.length; position += 1) {
      const rotten = Buffer.from(bytes);
      rotten[position] = (rotten[position] as number) ^ 0x10;
      expect([position, await readKeys(rotten)]).toEqual([
        position,
        expect.stringMatching(/^it is (damaged|not whole|not a backup)/),
      ]);
    }
  });

  it('is refused wherever it was cut off, and says so', async () => {
    for (let length = 16; length < bytes.length; length += 1) {
      const text = `it is not whole: it ends at byte ${length}, in the middle`;
      expect(await readKeys(bytes.subarray(0, length))).toBe(text);
    }
  });

  it('is refused with a block in another place', async () => {
    const lengthAt = (offset: number): number => 8 + bytes.readUInt32BE(offset);
    const first = 16 + lengthAt(16);
    const second = first + lengthAt(first);
    const third = second + lengthAt(second);
    const parts = [bytes.subarray(0, first), bytes.subarray(second, third), bytes.subarray(first, second)];
    expect(await readKeys(Buffer.concat([...parts, bytes.subarray(third)]))).toMatch(/a checksum is wrong/);
    expect(await readKeys(Buffer.from('a,b\n'))).toBe('it is not a backup of Flotilla');
  });
});
