import { promises as fs } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { CertificateDirectory } from '../../src/certificate/certificate-directory.ts';

test('does not take a key that another command has just made for one that differs in case', async () => {
  const path = await mkdtemp(join(tmpdir(), 'flotilla-certs-'));
  onTestFinished(() => rm(path, { recursive: true, force: true }));
  // Another command creates `ca.key` right after a listing of the directory.
  const { readdir } = fs;
  const listThenCreate = async (listed: string): Promise<string[]> => {
    const names = await readdir(listed);
    await fs.writeFile(join(path, 'ca.key'), 'theirs');
    return names;
  };
  // Test files share their modules, so `vi.mock` would miss one that is loaded already, and stay in one that is not.
  const listing = vi.spyOn(fs, 'readdir').mockImplementation(listThenCreate as never);
  syncBuiltinESMExports();
  onTestFinished(() => {
    listing.mockRestore();
    syncBuiltinESMExports();
  });
  const outcome = await new CertificateDirectory(path).write('ca', { certificate: 'c', key: 'k' }, false).then(
    () => 'written',
    (error) => error.message,
  );
  expect(['written', `${join(path, 'ca.key')} is there`]).toContain(outcome);
});
