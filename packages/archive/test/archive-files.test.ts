import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { expect, test } from 'vitest';
import { ArchiveFiles } from '../src/archive-files.ts';
import { BackupError } from '../src/backup-error.ts';
import type { ArchiveTarget } from '../src/target/archive-target.ts';

test.for([1, 2])('a number as the patience gives a call %i attempts, as in release 0.5', async (attempts) => {
  let calls = 0;
  const read = async () => {
    calls += 1;
    throw new BackupError('archiveUnavailable', 'the target is down');
  };
  const target = { url: '/archive', read } as unknown as ArchiveTarget;
  const runtime = createSystemRuntime({ logger: silentLogger });
  const files = new ArchiveFiles({ target, key: undefined }, runtime, new AbortController().signal, attempts);
  await expect(files.read('file')).rejects.toThrow('the target is down');
  expect(calls).toBe(attempts);
});
