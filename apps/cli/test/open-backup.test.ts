import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { BackupWriter } from '@flotilla/client';
import { flotillapb } from '@flotilla/protocol';
import { expect, onTestFinished, test } from 'vitest';
import { CommandError, openBackup } from '../src/index.ts';

test('the exported openBackup and its pages fail with a CommandError, as in release 0.4', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'flotilla-open-backup-'));
  onTestFinished(() => rm(directory, { recursive: true, force: true }));
  const path = join(directory, 'backup');
  const absence = await openBackup(path).catch((error: unknown) => error);
  expect(absence).toBeInstanceOf(CommandError);
  expect(absence).toMatchObject({ exitCode: 64, cause: { code: 'ENOENT' } });

  const chunks: Uint8Array[] = [];
  const writer = new BackupWriter(async (chunk) => void chunks.push(Buffer.from(chunk)));
  await writer.begin(flotillapb.BackupHeader.create({ format: 1 }));
  await writer.end();
  await writeFile(path, Buffer.concat(chunks).subarray(0, -1));
  const file = await openBackup(path);
  const pages = file.pages()[Symbol.asyncIterator]();
  const damage = await pages.next().catch((error: unknown) => error);
  await file.close();
  expect(damage).toBeInstanceOf(CommandError);
  expect(damage).toMatchObject({ exitCode: 65, hint: expect.stringContaining('cut off') });
});
