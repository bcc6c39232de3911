/**
 * The circles among neighbouring folders and files that are accepted, by the folder that holds them. The list may only shrink: a circle
 * that gains a member is refused.
 */
export const knownCircles: Readonly<Record<string, readonly (readonly string[])[]>> = {
  'apps/cli/src': [
    ['check', 'recover'],
    ['cluster-connection.ts', 'command-context.ts', 'failure.ts', 'load'],
    ['collection', 'command', 'with-keys.ts'],
  ],
  'apps/storage-node/src': [
    [
      'cluster-look.ts',
      'config.ts',
      'databases.ts',
      'embedded-directory.ts',
      'etcd',
      'founding.ts',
      'healing',
      'history-retention.ts',
      'node-console.ts',
      'node-member.ts',
      'option.ts',
      'scheduler-link.ts',
      'start-checks.ts',
      'store.ts',
      'trusted-sites.ts',
      'volunteer.ts',
    ],
  ],
  'packages/coordination/src': [
    ['backend', 'call-scope.ts', 'cancellation.ts', 'coordination-error.ts', 'embedded', 'etcd', 'session'],
  ],
  'packages/engine/src': [
    [
      'byte-map.ts',
      'engine.ts',
      'flow',
      'integrity',
      'kept-values.ts',
      'level-snapshot.ts',
      'level-view.ts',
      'memory-disk.ts',
      'pending-writes.ts',
      'reclaim',
      'value-spill.ts',
      'view-engine.ts',
      'write-batch.ts',
    ],
  ],
  'packages/raftstore/src': [
    [
      'apply',
      'consistency',
      'damage',
      'disk',
      'flow',
      'hibernation',
      'machine',
      'merge',
      'metrics.ts',
      'peer',
      'raft-worker',
      'region-snapshot.ts',
      'region-worker',
      'scheduler-worker',
      'slow-write-watch.ts',
      'snapshot',
      'split',
    ],
  ],
  'packages/rpc/src': [['grpc', 'request-error.ts']],
  'packages/scheduler/src': [['balance', 'checker', 'operator', 'settings', 'view']],
};
