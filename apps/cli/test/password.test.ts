import { mkdtempDisposable, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { readPassword } from '../src/password.ts';

test('a password file has to be UTF-8, since different passwords would otherwise become one', async () => {
  await using directory = await mkdtempDisposable(join(tmpdir(), 'flotilla-password-'));
  const file = join(directory.path, 'password');
  const read = () => readPassword('ada', { file, option: '--password-file' }, { askSecret: async () => undefined });
  await writeFile(file, 'süß\r\n');
  expect(await read()).toBe('süß');
  await writeFile(file, 'süß\r\n', 'latin1');
  await expect(read()).rejects.toThrow(/cannot read .*utf-8/);
});
