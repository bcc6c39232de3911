import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { CertificateDirectory } from '../../src/certificate/certificate-directory.ts';

// Another command creates `ca.key` right after a listing of the directory.
vi.mock('node:fs/promises', async (original) => {
  const fs = await original<typeof import('node:fs/promises')>();
  const readdir = async (path: string) => {
    const names = await fs.readdir(path);
    await fs.writeFile(`${path}/ca.key`, 'theirs');
    return names;
  };
  return { ...fs, readdir };
});

test('does not take a key that another command has just made for one that differs in case', async () => {
  const path = await mkdtemp(join(tmpdir(), 'flotilla-certs-'));
  onTestFinished(() => rm(path, { recursive: true, force: true }));
  const outcome = await new CertificateDirectory(path).write('ca', { certificate: 'c', key: 'k' }, false).then(
    () => 'written',
    (error) => error.message,
  );
  expect(['written', `${join(path, 'ca.key')} is there`]).toContain(outcome);
});
