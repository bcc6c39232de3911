import { spawnSync } from 'node:child_process';
import { accessSync, constants } from 'node:fs';
import { delimiter, join } from 'node:path';
import type { Timers } from '@flotilla/runtime';
import { findFreePorts } from '@flotilla/test-harness';
import type { Child, ChildPlan } from './child.ts';
import type { Workshop } from './workshop.ts';

/** Where `etcd` is on the path; `undefined` when it is not. */
export function findEtcd(path: string): string | undefined {
  for (const directory of path.split(delimiter)) {
    const file = join(directory, 'etcd');
    try {
      accessSync(file, constants.X_OK);
      return file;
    } catch {
      // The next directory may have it.
    }
  }
  return undefined;
}

/** The version that an etcd reports. */
export function versionOfEtcd(command: string): string {
  const { stdout } = spawnSync(command, ['--version'], { encoding: 'utf8' });
  return /^etcd Version: (\S+)/m.exec(stdout ?? '')?.[1] ?? 'of an unknown version';
}

/** Three etcd processes, durable as by default. */
export interface EtcdCluster {
  /** The running processes; a member that was killed and restarted has a new one. */
  readonly processes: readonly Child[];
  /** Where the members serve clients. */
  readonly addresses: readonly string[];
  /** Where the leader serves clients: the best that an etcd client can do. */
  leaderAddress(): Promise<string>;
  killLeader(): Promise<void>;
  /** Starts the killed member again. */
  restore(): Promise<void>;
}

/** The name and the addresses of a member. */
export interface MemberAddresses {
  readonly name: string;
  /** Where clients and probes connect, as host:port. */
  readonly client: string;
  /** Where the other members connect, as host:port. */
  readonly peer: string;
}

/** Names three members after their program, and finds free ports for them. */
export async function planMembers(program: string): Promise<MemberAddresses[]> {
  const ports = await findFreePorts(6);
  return [0, 1, 2].map((index) => ({
    name: `${program}-${index + 1}`,
    client: `127.0.0.1:${ports[index]}`,
    peer: `127.0.0.1:${ports[index + 3]}`,
  }));
}

/** The flags of etcd that make `member` one of a new cluster of `all`. */
export function etcdMemberFlags(
  member: MemberAddresses,
  all: readonly MemberAddresses[],
  scheme: 'http' | 'https',
): string[] {
  const [client, peer] = [`${scheme}://${member.client}`, `${scheme}://${member.peer}`];
  const initialCluster = all.map(({ name, peer }) => `${name}=${scheme}://${peer}`).join(',');
  return [
    ...['--name', member.name, '--listen-client-urls', client, '--advertise-client-urls', client],
    ...['--listen-peer-urls', peer, '--initial-advertise-peer-urls', peer],
    ...['--initial-cluster', initialCluster, '--initial-cluster-state', 'new'],
  ];
}

/** Time for a member that was started again to catch up. */
const restartMs = 2_000;

/** Starts a cluster of three members and waits until it has a leader. */
export async function startEtcd(command: string, workshop: Workshop, timers: Timers): Promise<EtcdCluster> {
  const members = await planMembers('etcd');
  const plans = members.map(
    (member): ChildPlan => ({
      name: member.name,
      command,
      args: [
        ...['--data-dir', join(workshop.directory, member.name), ...etcdMemberFlags(member, members, 'http')],
        // Room for a long run; the default of 2 GiB is no matter of durability.
        ...['--quota-backend-bytes', String(16 * 1024 ** 3), '--logger', 'zap', '--log-level', 'warn'],
      ],
      logPath: workshop.logPath(member.name),
      channel: 'none',
    }),
  );
  const processes = plans.map((plan) => workshop.start(plan));
  const leaderAddress = async (): Promise<string> => {
    for (;;) {
      for (const child of processes) child.check();
      for (const { client } of members) if (await isLeader(client)) return client;
      await timers.sleep(100);
    }
  };
  await leaderAddress();
  const addresses = members.map(({ client }) => client);
  let killed: number | undefined;
  const killLeader = async (): Promise<void> => {
    killed = addresses.indexOf(await leaderAddress());
    processes[killed]?.kill();
  };
  const restore = async (): Promise<void> => {
    const plan = plans[killed ?? -1];
    if (killed === undefined || plan === undefined) return;
    await processes[killed]?.ended;
    processes[killed] = workshop.start(plan);
    killed = undefined;
    await timers.sleep(restartMs);
  };
  return { processes, addresses, leaderAddress, killLeader, restore };
}

/** Source: etcd v3.4, gRPC gateway. */
async function isLeader(address: string): Promise<boolean> {
  try {
    const answer = await fetch(`http://${address}/v3/maintenance/status`, { method: 'POST', body: '{}' });
    const status = (await answer.json()) as { leader?: string; header?: { member_id?: string } };
    return status.leader !== undefined && status.leader === status.header?.member_id;
  } catch {
    return false;
  }
}
