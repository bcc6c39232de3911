// The first start on a directory may change it for good: it converts an earlier format, which earlier versions then refuse, or it founds a
// cluster. So whatever would make that start fail later is tried first, as far as that is possible without the databases.
import { existsSync } from 'node:fs';
import { nodeFormats } from '@flotilla/engine';
import { metapb } from '@flotilla/protocol';
import { Deadline, type Runtime } from '@flotilla/runtime';
import { GrpcSchedulerClient, isSchedulerError, refuseOlderCluster, SchedulerError } from '@flotilla/scheduler-client';
import { defaultServerConfig, type RememberedMembers, startGrpcServer } from '@flotilla/server';
import type { StorageNodeConfig } from './config.ts';
import { checkCluster, type DataDirectory } from './data-directory.ts';
import { NodeError, toNodeError } from './node-error.ts';
import { hasOwnPort, knownEndpoints, noWayToCluster } from './scheduler-link.ts';

/** A start whose own ports are open, and whose directory is as it was found. */
export interface CheckedStart {
  readonly config: StorageNodeConfig;
  readonly directory: DataDirectory;
  readonly members: RememberedMembers;
  readonly runtime: Runtime;
  readonly signal: AbortSignal;
  readonly withoutSchedulerPort?: boolean | undefined;
}

/** A cluster that has not answered by then may be waiting for this node, as when all nodes are upgraded at once. */
const askClusterMs = 3_000;

/** Refuses a first start that is bound to fail. Does nothing where a node of this format has run. @throws {NodeError} */
export async function checkFirstStart(start: CheckedStart): Promise<void> {
  const { config, directory, members } = start;
  const { clusterId, format, isEmbedded } = directory.marker;
  if (format === nodeFormats.latest && clusterId !== undefined && isEmbedded !== true) return;
  if (isEmbedded === true && config.etcdSnapshot !== undefined) throw lateSnapshot();
  const endpoints = knownEndpoints(config, members);
  const hasMember = config.scheduler === undefined && existsSync(directory.schedulerPath);
  if (clusterId !== undefined && !hasMember && endpoints.length === 0) throw noWayToCluster(directory);
  if (hasMember || endpoints.length === 0) await trySchedulerPort(start);
  if (clusterId !== undefined && endpoints.length > 0) await askCluster(start, endpoints, hasMember);
}

/** The refusal of a snapshot of etcd for a cluster that has begun. */
export function lateSnapshot(): NodeError {
  const message = 'the cluster has data already; only the first node of a new one takes a snapshot';
  return new NodeError('snapshotRefused', message);
}

/** The port is opened for good only when the node knows that its member belongs to the scheduler. */
async function trySchedulerPort({ config, runtime, withoutSchedulerPort }: CheckedStart): Promise<void> {
  if (withoutSchedulerPort === true || !hasOwnPort(config)) return;
  try {
    const options = { services: [], listen: config.schedulerListen, config: defaultServerConfig, runtime };
    await (await startGrpcServer({ ...options, awaitsMore: true })).close();
  } catch (error) {
    throw toNodeError('cannot run the scheduler inside this node', error);
  }
}

/** A node with a member needs none of the `endpoints`, so that only its own cluster can refuse it there. */
async function askCluster(start: CheckedStart, endpoints: readonly string[], hasMember: boolean): Promise<void> {
  const { directory, runtime } = start;
  const { clusterId, storeId = 0 } = directory.identity;
  using deadline = new Deadline(runtime, { signal: start.signal, timeoutMs: askClusterMs });
  const { signal } = deadline;
  let client: GrpcSchedulerClient | undefined;
  try {
    client = await GrpcSchedulerClient.connect({ endpoints, runtime, signal, isOfNode: true });
    if (hasMember && client.clusterId !== clusterId) return;
    checkCluster(directory, client.clusterId);
    await refuseOlderCluster(client, signal, storeId);
    if ((await client.getStore(storeId, signal))?.state === metapb.StoreState.Tombstone) {
      throw new SchedulerError('storeTombstone', `store ${storeId} was removed from the cluster for good`);
    }
  } catch (error) {
    start.signal.throwIfAborted();
    const isRefusal = isSchedulerError(error, 'storeTombstone') || (isSchedulerError(error, 'denied') && !hasMember);
    if (isRefusal || !(error instanceof SchedulerError)) {
      throw toNodeError(`cannot use the scheduler at ${endpoints[0]}`, error, directory.identity);
    }
  } finally {
    await client?.close();
  }
}
