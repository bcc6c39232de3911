import { execFileSync, spawn } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { fileInput } from '../../src/load/load-input.ts';

let directory: string;
let pipe: string;
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'flotilla-pipe-'));
  pipe = join(directory, 'pipe');
});
afterEach(() => rm(directory, { recursive: true, force: true }));

const hasPipes = process.platform !== 'win32';

test.skipIf(!hasPipes)('a named pipe is opened once: what was looked at is read too', async () => {
  execFileSync('mkfifo', [pipe]);
  const writer = spawn('sh', ['-c', `(echo one; sleep 0.3; echo two) > "${pipe}"`]);
  const input = await fileInput(pipe, new AbortController().signal);
  expect(String(Buffer.from(await input.sample()))).toBe('one\n');
  const chunks: Uint8Array[] = [];
  for await (const chunk of input.read(0)) chunks.push(chunk);
  expect(Buffer.concat(chunks).toString()).toBe('one\ntwo\n');
  await input.close();
  expect(writer.exitCode ?? 0).toBe(0);
});

test.skipIf(!hasPipes).each([0, 300])(
  'waiting for the writer of a named pipe can be interrupted after %i ms',
  async (delayMs) => {
    execFileSync('mkfifo', [pipe]);
    const interrupt = new AbortController();
    const opening = fileInput(pipe, interrupt.signal);
    setTimeout(() => interrupt.abort(), delayMs);
    await expect(opening).rejects.toMatchObject({ name: 'AbortError' });
  },
);
