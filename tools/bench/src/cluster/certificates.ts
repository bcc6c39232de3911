import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import type { Workshop } from './workshop.ts';

const flotilla = fileURLToPath(new URL('../../../../apps/cli/bin/flotilla.js', import.meta.url));

/** Has the command line make the certificates of a cluster on this machine, and returns their directory. */
export async function makeCertificates(workshop: Workshop): Promise<string> {
  const directory = join(workshop.directory, 'certs');
  for (const command of [['init'], ['node', '--host', '127.0.0.1']]) {
    await promisify(execFile)(process.execPath, [flotilla, '--certs', directory, 'cert', ...command]);
  }
  return directory;
}
