import type { StoreMetricsSnapshot } from '@flotilla/raftstore';

/** The gauges that are 0 on a store with nothing to do. */
const idleGauges = [
  'snapshotsSending',
  'snapshotsReceiving',
  'snapshotsApplying',
  'claimedRanges',
  'regionTasksPending',
  'applyQueueBytes',
  'pendingLogBytes',
  'raftMailboxLength',
  'storeMailboxLength',
  'applyMailboxLength',
  'schedulerMailboxLength',
] as const satisfies readonly (keyof StoreMetricsSnapshot)[];

/** What a running store holds and does. */
export interface StoreActivity {
  readonly storeId: number;
  readonly replicas: readonly {
    readonly region?: { readonly id: number } | undefined;
    /** Missing while the replica knows no leader. */
    readonly leader?: object | undefined;
  }[];
  readonly metrics: Pick<StoreMetricsSnapshot, (typeof idleGauges)[number]>;
  readonly snapshotFiles: readonly string[];
}

/** What a cluster holds and does. */
export interface ClusterActivity {
  readonly stores: readonly StoreActivity[];
  /** The regions as the scheduler knows them. */
  readonly regions: readonly { readonly id: number; readonly peers: readonly { readonly storeId: number }[] }[];
  /** Descriptions of the operators under way. */
  readonly operators: readonly string[];
}

/** Names all that is not at rest in a cluster without faults and without clients. */
export function findUnrest({ operators, regions, stores }: ClusterActivity): string[] {
  const members = new Set(regions.flatMap(({ id, peers }) => peers.map(({ storeId }) => `${id} ${storeId}`)));
  const unrest = operators.map((operator) => `an operator is under way: ${operator}`);
  for (const { metrics, replicas, snapshotFiles, storeId } of stores) {
    for (const { region, leader } of replicas) {
      const replica = `replica of region ${region?.id}`;
      if (!members.has(`${region?.id} ${storeId}`)) unrest.push(`store ${storeId} keeps a leftover ${replica}`);
      else if (leader === undefined) unrest.push(`store ${storeId} is not ready: its ${replica} knows no leader`);
    }
    for (const gauge of idleGauges) {
      if (metrics[gauge] !== 0) unrest.push(`store ${storeId} has ${gauge} = ${metrics[gauge]}`);
    }
    if (snapshotFiles.length > 0) unrest.push(`store ${storeId} keeps snapshot files: ${snapshotFiles.join(', ')}`);
  }
  return unrest;
}
