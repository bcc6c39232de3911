import type { LocalStore } from '@flotilla/client';
import type { Routes } from '@flotilla/client/routing';
import type { CloseWaits, Runtime } from '@flotilla/runtime';
import type { SchedulerClient } from '@flotilla/scheduler-client';
import { backendOver, clusterLocation } from '../embedded/embedded-coordination.ts';
import type { SessionList } from '../embedded/session-list.ts';
import { resolveCoordinationConfig } from './config.ts';
import { Coordinator } from './coordinator.ts';

/** A cluster that a program is connected to already. */
export interface CoordinatedCluster {
  readonly runtime: Runtime;
  /** The caller closes this client, after the coordinator. */
  readonly schedulerClient: SchedulerClient;
  /** Addresses of the schedulers, by which leases are renewed on a thread of their own; none for a node of this process. */
  readonly schedulers?: readonly string[] | undefined;
  /** The store of this process, if the cluster has one. */
  readonly localStore?: LocalStore | undefined;
  /** The cached regions and the connections of the program's other clients. The caller closes them, after the coordinator. */
  readonly routes?: Routes | undefined;
  /** The default timeout of calls; 5,000 ms unless given. */
  readonly timeoutMs?: number | undefined;
  /** The longest that a call waits for admission at a store. */
  readonly maxWaitMs?: number | undefined;
  /** Called before each write of configuration, and refuses it by throwing. */
  readonly checkConfigWrite?: (() => void) | undefined;
  /** Shared with the program's other clients, so that their closes wait for a silent cluster only once. */
  readonly closeWaits?: CloseWaits | undefined;
  /** The list of a directory that this process has alone. */
  readonly sessions?: SessionList | undefined;
}

/**
 * A coordinator over a cluster that a program is connected to already. It is there at once; the first call shows whether the
 * cluster answers.
 */
export function coordinatorOver(cluster: CoordinatedCluster): Coordinator {
  const { closeWaits, runtime, schedulerClient, schedulers, localStore, routes, sessions, timeoutMs } = cluster;
  const reach = { schedulerClient, runtime, localStore, routes, config: { maxWaitMs: cluster.maxWaitMs } };
  const backend = backendOver(reach, {
    name: schedulers === undefined ? 'inside this process' : `the cluster at ${schedulers.join(', ')}`,
    timeoutMs,
    sessions,
    location: () =>
      schedulers === undefined ? { type: 'here' } : clusterLocation(schedulerClient.endpoints ?? schedulers, runtime),
  });
  return new Coordinator({
    config: resolveCoordinationConfig(),
    runtime,
    options: {},
    backend,
    isOwn: true,
    checkConfigWrite: cluster.checkConfigWrite,
    closeWaits,
  });
}
