import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { ProcessUnderTest, waitUntil } from '@flotilla/test-harness';
import type { Network } from '../world/network.ts';
import { type Site, type Subject, startClient } from './subject.ts';

/** The network is the run's own, so that no port is taken. */
const [clientPort, peerPort] = [2379, 2380];

/** Whether there is an etcd on the `PATH`. */
export function hasEtcd(): boolean {
  return spawnSync('etcd', ['--version']).status === 0;
}

/** Starts etcd as a control, with pre-vote, which Flotilla has too, and a client that puts. */
export function startEtcd(site: Site & { readonly network: Network }): Subject {
  const { directory, disks, network } = site;
  const nodes = Array.from({ length: site.nodes }, (_, node) => node);
  const urlOf = (node: number, port: number): string => `http://${network.addressOf(node)}:${port}`;
  const members = nodes.map((node) => `etcd-${node + 1}=${urlOf(node, peerPort)}`).join();
  const servers = nodes.map((node) => {
    const name = `etcd-${node + 1}`;
    const args = [
      ...['--name', name, '--data-dir', join(directory, name), '--initial-cluster', members, '--pre-vote'],
      ...['--listen-client-urls', urlOf(node, clientPort), '--advertise-client-urls', urlOf(node, clientPort)],
      ...['--listen-peer-urls', urlOf(node, peerPort), '--initial-advertise-peer-urls', urlOf(node, peerPort)],
    ];
    const launcher = [...network.launcherOf(node), ...(disks === undefined ? [] : [disks.launcher])];
    const options = { launcher, logPath: join(directory, `${name}.log`) };
    return new ProcessUnderTest(name, args, {
      ...options,
      command: 'etcd',
      environment: {
        PATH: process.env['PATH'] ?? '',
        SYNC_FAULTS: disks?.syncs[node]?.environment['SYNC_FAULTS'] ?? '',
      },
    });
  });
  const addresses = nodes.map((node) => `${network.addressOf(node)}:${clientPort}`).join();
  const client = startClient(site, 'etcd-client', ['--addresses', addresses, '--etcd-only']);
  const processes = [...servers, client.process];
  const leaderFirst = async (): Promise<number[] | undefined> => {
    const metrics = await Promise.all(
      nodes.map(async (node) => (await fetch(`${urlOf(node, clientPort)}/metrics`)).text()),
    );
    const first = metrics.findIndex((text) => /^etcd_server_is_leader 1/m.test(text));
    const isLed = first >= 0 && metrics.every((text) => /^etcd_server_has_leader 1/m.test(text));
    return isLed ? nodes.map((at) => (first + at) % nodes.length) : undefined;
  };
  return {
    kinds: ['etcd'],
    callers: [client.caller],
    processes,
    portsOf: () => [clientPort, peerPort],
    arrange: () => waitUntil("etcd's leader", leaderFirst),
    async close() {
      await Promise.all(processes.map((one) => one.stop('SIGKILL')));
    },
  };
}
