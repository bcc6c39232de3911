import { readFileSync } from 'node:fs';
import { get } from 'node:https';
import { join } from 'node:path';
import { type Child, ChildError } from '../cluster/child.ts';
import { etcdMemberFlags, type MemberAddresses, planMembers } from '../cluster/etcd-cluster.ts';
import { shippedCommand } from '../cluster/shipped-node.ts';
import type { ClusterBenchParts } from '../cluster/system.ts';
import type { Program } from './options.ts';

/** Three members of one program with default settings, which encrypt all their connections. */
export interface IdleCluster {
  readonly program: Program;
  readonly members: readonly Child[];
  /**
   * Resolves when every member passes its own health check.
   *
   * @throws {ChildError} for a member that has ended, or stays unhealthy.
   */
  whenHealthy(): Promise<void>;
}

const healthAttempts = 240;
const healthPauseMs = 500;
const healthTimeoutMs = 5_000;

/** Starts the members, by the command that a user runs. `certs` is a directory from `makeCertificates`. */
export async function startIdleCluster(
  program: Program,
  certs: string,
  { etcdCommand = 'etcd', timers, workshop }: ClusterBenchParts,
): Promise<IdleCluster> {
  const all = await planMembers(program);
  const started = all.map((member) => {
    const { name } = member;
    const flags = flagsOf(program, member, all, { certs, data: join(workshop.directory, name) });
    const how =
      program === 'etcd'
        ? { command: etcdCommand, args: flags }
        : { command: process.execPath, args: [shippedCommand(program), ...flags] };
    return { ...member, child: workshop.start({ ...how, name, logPath: workshop.logPath(name), channel: 'none' }) };
  });
  const members = started.map(({ child }) => child);
  const path = program === 'flotilla-node' ? '/readyz' : '/health';
  const whenHealthy = async (): Promise<void> => {
    for (const { client, name } of started) {
      for (let attempt = 1; !(await isHealthy(`https://${client}${path}`, certs)); attempt += 1) {
        for (const member of members) member.check();
        if (attempt === healthAttempts) throw new ChildError(`${name} does not pass its health check`);
        await timers.sleep(healthPauseMs);
      }
    }
  };
  return { program, members, whenHealthy };
}

function flagsOf(
  program: Program,
  member: MemberAddresses,
  all: readonly MemberAddresses[],
  { certs, data }: { readonly certs: string; readonly data: string },
): string[] {
  if (program === 'flotilla-node') {
    const addresses = ['--listen', member.peer, '--http', member.client, '--join', all.map(({ peer }) => peer).join()];
    return ['--data-dir', data, '--certs', certs, ...addresses];
  }
  const tlsFlags = (prefix: string): string[] => [
    ...[`--${prefix}cert-file`, join(certs, 'node.crt'), `--${prefix}key-file`, join(certs, 'node.key')],
    ...[`--${prefix}trusted-ca-file`, join(certs, 'ca.crt')],
  ];
  const peerFlags = program === 'etcd' ? tlsFlags('peer-') : ['--certs', certs];
  return ['--data-dir', data, ...etcdMemberFlags(member, all, 'https'), ...tlsFlags(''), ...peerFlags];
}

/** Asks over a connection that ends with the answer, so that the member is left without a client. */
function isHealthy(url: string, certs: string): Promise<boolean> {
  const [ca, cert, key] = ['ca.crt', 'root.crt', 'root.key'].map((name) => readFileSync(join(certs, name)));
  return new Promise((resolve) => {
    get(url, { ca, cert, key, agent: false, signal: AbortSignal.timeout(healthTimeoutMs) }, (response) => {
      response.resume();
      resolve(response.statusCode === 200);
    }).on('error', () => resolve(false));
  });
}
