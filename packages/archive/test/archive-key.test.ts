import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ArchiveKey, readKeyFile } from '../src/format/archive-key.ts';
import { seal, unseal } from '../src/format/envelope.ts';
import { temporaryDirectory } from './s3-servers.ts';

test('the advice for a key file that cannot be used has no command, which could overwrite the key', async () => {
  const directory = await temporaryDirectory();
  await writeFile(join(directory, 'short'), 'short');
  for (const name of ['mistyped', 'short']) {
    const { code, hint, message } = await readKeyFile(join(directory, name)).catch((error) => error);
    expect({ code, hint }).toEqual({ code: 'invalidSetting', hint: expect.stringMatching(/^check the path/) });
    expect(message + hint).not.toMatch(/openssl|>/);
  }
});

const digits = '0123456789abcdef'.repeat(4);
const file = { name: 'changes/1', url: '/archive' };

async function keyOf(content: string | Buffer): Promise<ArchiveKey> {
  const path = join(await temporaryDirectory(), 'key');
  await writeFile(path, content);
  return readKeyFile(path);
}

test.each([
  ['a space behind it', Buffer.from(`${digits} \n`)],
  ['a tab and CRLF behind it', Buffer.from(`${digits}\t\r\n`)],
  ['a space before it', Buffer.from(` ${digits}`)],
  ['a byte order mark', Buffer.from(`\ufeff${digits}\r\n`)],
  ['UTF-16', Buffer.from(`\ufeff${digits}\r\n`, 'utf16le')],
])('a key with %s is the clean key, and both open what release 0.6 wrote with that file', async (_, content) => {
  expect((await keyOf(content)).fingerprint).toEqual(new ArchiveKey(Buffer.from(digits)).fingerprint);
  const former = new ArchiveKey(Buffer.from(content.toString('latin1').replace(/[\r\n]+$/, ''), 'latin1'));
  const stored = await seal(Buffer.from('old'), 1, { ...file, key: former });
  for (const key of [await keyOf(content), await keyOf(digits)]) {
    expect(String(await unseal(stored, { ...file, key }))).toBe('old');
    // The archive keeps its key.
    const next = await seal(Buffer.from('new'), 1, { ...file, key });
    expect(String(await unseal(next, { ...file, key: former }))).toBe('new');
  }
});

test('every byte of a binary key counts, and other digits are another key', async () => {
  const bytes = Buffer.concat([Buffer.alloc(31, 0x80), Buffer.from(' ')]);
  expect((await keyOf(bytes)).fingerprint).toEqual(new ArchiveKey(bytes).fingerprint);
  const stored = await seal(Buffer.from('old'), 1, { ...file, key: await keyOf(digits) });
  await expect(unseal(stored, { ...file, key: await keyOf(`${digits}0`) })).rejects.toMatchObject({ code: 'wrongKey' });
});
