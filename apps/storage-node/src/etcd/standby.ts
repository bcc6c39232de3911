// A store opens for good only when the scheduler has accepted it, and the scheduler needs a majority. But the survivor of a lost majority
// must give a snapshot after a restart too. So while a start waits, etcd's clients are served from a store that is detached from its cluster.
import { openRaftStore, type Transport } from '@flotilla/raftstore';
import { silentLogger } from '@flotilla/runtime';
import { GrpcSchedulerClient, type SchedulerClient, SchedulerError } from '@flotilla/scheduler-client';
import type { SchedulerHost } from '@flotilla/server';
import { CleanupStack } from '../cleanup-stack.ts';
import { overhear } from '../node-console.ts';
import { type EtcdParts, serveEtcd, storageOf } from '../store.ts';

/** A starting node whose databases and ports are open. */
export interface StandbyParts extends Omit<EtcdParts, 'scheduler' | 'schedulerEndpoints'> {
  readonly host: SchedulerHost;
  /** Where the other nodes reach this one. */
  readonly address: string;
}

/** Most starts have found their scheduler by then, and do not load their data twice. */
const standbyAfterMs = 2_000;

const nowhere: Transport = {
  send: () => 'closed',
  sendSnapshot: () => Promise.reject(new Error('the store is detached')),
};

/** Waits for `linking`. If that takes long, the ports of etcd's clients answer meanwhile what needs no leader. */
export async function withStandby<Link>(parts: StandbyParts, linking: Promise<Link>): Promise<Link> {
  const { config, directory, etcdPorts, host, runtime } = parts;
  const { clusterId, storeId } = directory.identity;
  if (clusterId === undefined || storeId === undefined) return linking;
  if (config.coordination === 'off' || etcdPorts.clientUrls.length === 0) return linking;
  const cleanup = new CleanupStack((name, error) => runtime.logger.error(`${name} could not be closed`, { error }));
  let opening: Promise<void> | undefined;
  const looking = runtime.timers.every(standbyAfterMs, () => {
    if (host.member?.leader !== undefined) return;
    // The store's real opening meets the same fault, and heals or reports it.
    opening ??= openStandby({ ...parts, cleanup }, clusterId).catch((error: unknown) =>
      runtime.logger.warn("etcd's clients cannot be served while the node waits for its scheduler", { error }),
    );
  });
  try {
    return await linking;
  } finally {
    looking.cancel();
    await opening;
    await cleanup.run();
  }
}

async function openStandby(parts: StandbyParts, clusterId: number): Promise<void> {
  const { address, cleanup, etcdPorts, runtime } = parts;
  const scheduler = absentScheduler(parts, clusterId);
  cleanup.push("the scheduler's client", () => scheduler.close());
  const store = await openRaftStore({
    // The store would warn of every heartbeat that it cannot send.
    ...storageOf({ ...parts, runtime: { ...runtime, logger: silentLogger } }),
    onFatal: (error) => runtime.logger.error('the detached store has stopped', { error }),
    ...{ isDetached: true, transport: nowhere, schedulerClient: scheduler, storeAddress: address },
  });
  cleanup.push('the detached store', () => store.close());
  const server = serveEtcd({ ...parts, scheduler, schedulerEndpoints: () => [address] }, store);
  cleanup.push("the server of etcd's clients", () => {
    etcdPorts.serve(undefined);
    return server.close();
  });
  runtime.logger.warn(
    "until the cluster has a majority, etcd's clients get only what this member's own replica can answer",
  );
}

/** A client whose calls all fail, except that the stores are listed as this node's member knows them. It has no roster. */
function absentScheduler({ address, host, runtime }: StandbyParts, clusterId: number): SchedulerClient {
  const client = GrpcSchedulerClient.resume({ endpoints: [address], runtime }, clusterId);
  const getAllStores: SchedulerClient['getAllStores'] = async () => {
    if (host.member === undefined) throw new SchedulerError('unavailable', 'the scheduler does not answer');
    return host.member.lastKnownStores();
  };
  const own = { getAllStores, roster: undefined };
  return new Proxy(overhear(client, { onReport: () => {}, isCutOff: () => true }), {
    get: (target, name) => Reflect.get(Object.hasOwn(own, name) ? own : target, name),
  });
}
