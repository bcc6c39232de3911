import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { readKeyFile } from '../src/format/archive-key.ts';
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
