import { execFile, execFileSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { chmodSync, chownSync, existsSync, readdirSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { findFreePorts } from '@flotilla/test-harness';
import type { Child } from '../cluster/child.ts';
import type { Workshop } from '../cluster/workshop.ts';
import type { PostgresLogin } from './sql-connections.ts';

/** A primary with its standbys. */
export interface PostgresServers {
  readonly login: PostgresLogin;
  /** The primary comes first. */
  readonly servers: readonly Child[];
}

const neededPrograms = ['postgres', 'initdb', 'pg_basebackup', 'pg_isready'];
const debianDirectory = '/usr/lib/postgresql';
/** PostgreSQL refuses to run as root, so root runs it as `nobody`. */
const user = process.getuid?.() === 0 ? { uid: 65_534, gid: 65_534 } : undefined;

/** The directory of PostgreSQL's programs: one of the `PATH`, or the newest of Debian's, which are not on the `PATH`. */
export function findPostgres(): string | undefined {
  const versions = existsSync(debianDirectory) ? readdirSync(debianDirectory) : [];
  const newestFirst = versions.sort((left, right) => Number(right) - Number(left));
  const onPath = (process.env['PATH'] ?? '').split(delimiter);
  return [...onPath, ...newestFirst.map((version) => join(debianDirectory, version, 'bin'))].find((directory) =>
    neededPrograms.every((program) => existsSync(join(directory, program))),
  );
}

/** Such as `15.14`. */
export function versionOfPostgres(programs: string): string {
  return /\d+[.\d]*/.exec(execFileSync(join(programs, 'postgres'), ['--version'], { encoding: 'utf8' }))?.[0] ?? '';
}

/**
 * Starts a primary with default settings but for its cache. With standbys, a commit waits until one of them has synced it too.
 *
 * @throws {ChildError} if a server ends before it is ready.
 */
export async function startPostgres(
  workshop: Workshop,
  programs: string,
  name: string,
  standbys: number,
): Promise<PostgresServers> {
  const home = workshop.directoryOf(name);
  const ports = await findFreePorts(1 + standbys);
  const login = { port: ports[0] as number, user: 'bench', password: randomUUID() };
  const passwordFile = join(home, 'password');
  writeFileSync(passwordFile, login.password, { mode: 0o600 });
  if (user !== undefined) {
    chmodSync(workshop.directory, 0o711);
    for (const path of [home, passwordFile]) chownSync(path, user.uid, user.gid);
  }
  const run = (program: string, ...args: string[]) =>
    promisify(execFile)(join(programs, program), args, { ...user, cwd: home, env: { PGPASSWORD: login.password } });
  const reach = (port: number) => ['--host=127.0.0.1', `--port=${port}`, `--username=${login.user}`];
  const servers: Child[] = [];
  for (const [at, port] of ports.entries()) {
    const data = join(home, String(at));
    const access = [`--username=${login.user}`, `--pwfile=${passwordFile}`, '--auth=scram-sha-256'];
    if (at === 0) await run('initdb', '-D', data, '--locale=C', ...access);
    else await run('pg_basebackup', '-D', data, '--write-recovery-conf', '--checkpoint=fast', ...reach(login.port));
    const settings = [
      ...[`port=${port}`, 'listen_addresses=127.0.0.1', 'unix_socket_directories=', 'shared_buffers=256MB'],
      ...(at === 0 && standbys > 0 ? ['synchronous_standby_names=ANY 1 (*)'] : []),
    ];
    const args = ['-D', data, ...settings.flatMap((setting) => ['-c', setting])];
    const [command, logPath] = [join(programs, 'postgres'), workshop.logPath(`${name}-${at}`)];
    const server = workshop.start({ name: `${name}-${at}`, command, args, logPath, channel: 'none', user });
    servers.push(server);
    while ((await run('pg_isready', ...reach(port)).catch(unlessStarting)) === undefined) {
      server.check();
      await sleep(100);
    }
  }
  return { login, servers };
}

/** `pg_isready` ends with 1 while the server refuses connections, and with 2 while nobody listens. */
function unlessStarting(error: { readonly code?: unknown }): undefined {
  if (error.code !== 1 && error.code !== 2) throw error;
}
