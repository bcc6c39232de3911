import { execFileSync, spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

export const hasOpenssl = spawnSync('openssl', ['version']).status === 0;
if (!hasOpenssl) console.warn("no openssl, which makes etcd's certificates: skipped");

/** Writes NAME.crt and NAME.key with the common name NAME. Without `authority` the certificate is an authority's own. */
export function issueInto(
  directory: string,
  name: string,
  authority?: string,
  extensions = 'subjectAltName=IP:127.0.0.1',
): void {
  const key = `-newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /CN=${name} -keyout ${name}.key`;
  const openssl = (line: string) => execFileSync('openssl', line.split(' '), { cwd: directory, stdio: 'ignore' });
  if (authority === undefined) return void openssl(`req -x509 ${key} -out ${name}.crt`);
  writeFileSync(join(directory, 'extensions'), `${extensions}\n`);
  openssl(`req ${key} -out request`);
  const signer = `-CA ${authority}.crt -CAkey ${authority}.key -CAcreateserial`;
  openssl(`x509 -req -in request ${signer} -extfile extensions -out ${name}.crt`);
}
