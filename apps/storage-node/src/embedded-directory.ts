// What a node does at its first start on a directory that `open()` has written.
import { resolve } from 'node:path';
import { hasFormerMarker, migrateDirectory } from '@flotilla/engine';
import type { Clock } from '@flotilla/runtime';
import type { SchedulerCore } from '@flotilla/scheduler';
import type { StorageNodeConfig } from './config.ts';
import type { DataDirectory } from './data-directory.ts';
import { NodeError, toNodeError } from './node-error.ts';

/** Gives the directory of an earlier `open()` a node's marker, and leaves any other as it is. @throws {NodeError} */
export async function takeOverEmbedded(dataDir: string, clock: Clock): Promise<void> {
  const path = resolve(dataDir);
  if (!hasFormerMarker(path)) return;
  await migrateDirectory(path, clock).catch((cause: unknown) => {
    throw toNodeError(`cannot take over the directory ${path} of open()`, cause);
  });
}

/**
 * A directory of `open()` holds a whole cluster. With `join` its node would serve beside the others, and seem to have joined them.
 *
 * @throws {NodeError} `otherCluster`.
 */
export function refuseJoining({ marker, path }: DataDirectory, { join, scheduler }: StorageNodeConfig): void {
  if (marker.isEmbedded !== true || (join ?? scheduler) === undefined) return;
  throw new NodeError(
    'otherCluster',
    `${path} holds a database of open(), which is a cluster of its own and cannot join another. To grow it, start it without ` +
      `${join === undefined ? 'scheduler' : 'join'}, and let nodes with empty directories join it`,
  );
}

/** `open()` begins its cluster with one replica of each region. From now on that cluster wants as many as a node's would. */
export async function raiseReplicas(core: SchedulerCore, { maxPeerCount }: StorageNodeConfig): Promise<void> {
  if (core.isBootstrapped) await core.putClusterConfig({ ...core.getClusterConfig(), maxPeerCount });
}
