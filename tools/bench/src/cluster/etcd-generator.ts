import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import type { Workshop } from './workshop.ts';

/** Where Debian's `golang-etcd-server-dev` puts etcd's client. */
const debianPath = '/usr/share/gocode';

/**
 * Builds the load generator that drives etcd through its own client, which is written in Go; returns its path. It needs Go and the
 * client's sources (Debian: `golang-go` and `golang-etcd-server-dev`); `undefined` without them.
 */
export function buildEtcdGenerator(workshop: Workshop): Promise<string | undefined> {
  return buildGoProgram(workshop, 'etcd-load');
}

/** Builds the program in a folder of this package against Debian's sources, and returns its path; `undefined` if Go cannot. */
export async function buildGoProgram(workshop: Workshop, folder: string): Promise<string | undefined> {
  const source = fileURLToPath(new URL(`../../${folder}/main.go`, import.meta.url));
  const target = join(workshop.directory, folder);
  const goPath = [process.env['GOPATH'], debianPath].filter((path) => path !== undefined && path !== '').join(':');
  const env = { ...process.env, GO111MODULE: 'off', GOPATH: goPath, GOFLAGS: '' };
  try {
    await promisify(execFile)('go', ['build', '-o', target, source], { env });
    return target;
  } catch {
    return undefined;
  }
}
