import type { LatencySummary } from '@flotilla/raftstore';
import type { ServedMethod } from '@flotilla/rpc/server';
import { histogramValuesOf, type MeasuredStore } from '@flotilla/server';
import type { DatabaseSpace } from './database-space.ts';
import type { CallMeter } from './front/call-meter.ts';
import type { MachineAccess } from './machine/machine-access.ts';

/** Where the stats are read. */
export interface MetricSources {
  readonly store: MeasuredStore;
  readonly machine: MachineAccess;
  readonly meter: CallMeter;
  readonly space: DatabaseSpace;
  readonly version: string;
}

type Labels = Readonly<Record<string, string | number | undefined>>;
type Sample = { readonly value: number; readonly labels?: Labels; readonly metricName?: string | undefined };
type Family = readonly [
  name: string,
  type: 'counter' | 'gauge' | 'histogram',
  help: string,
  value: number | readonly Sample[],
];

/** The stats that etcd's dashboards and alerts read, in Prometheus' text form. */
export function renderMetrics(sources: MetricSources): string {
  return [...raftFamilies(sources), ...diskFamilies(sources), ...callFamilies(sources.meter)]
    .map(renderFamily)
    .join('');
}

function raftFamilies({ machine: { proposals, replica }, version }: MetricSources): Family[] {
  const region = replica.refresh();
  return [
    ['etcd_server_has_leader', 'gauge', 'Whether the members know a leader.', replica.isLeaderless ? 0 : 1],
    ['etcd_server_is_leader', 'gauge', 'Whether this member leads.', replica.isLeader ? 1 : 0],
    ['etcd_server_leader_changes_seen_total', 'counter', 'Leaders that this member has seen.', replica.leaderChanges],
    ['etcd_server_proposals_committed_total', 'gauge', 'The commit index of the raft log.', region?.commitIndex ?? 0],
    ['etcd_server_proposals_applied_total', 'gauge', 'The applied index of the raft log.', region?.appliedIndex ?? 0],
    [
      'etcd_server_proposals_pending',
      'gauge',
      "Writes of this member's clients that wait for the log.",
      proposals.pending,
    ],
    [
      'etcd_server_proposals_failed_total',
      'counter',
      'Writes that the log refused or did not answer.',
      proposals.failed,
    ],
    [
      'etcd_server_version',
      'gauge',
      'The version of etcd that this server reports.',
      [{ value: 1, labels: { server_version: version } }],
    ],
  ];
}

function diskFamilies({ space, store }: MetricSources): Family[] {
  const { applyWrite, logWrite } = store.metrics?.() ?? {};
  const histogram = (name: string, help: string, summary: LatencySummary | undefined): Family => {
    return [name, 'histogram', help, summary === undefined ? [] : histogramValuesOf(name, summary)];
  };
  return [
    ['etcd_mvcc_db_total_size_in_bytes', 'gauge', 'Bytes of the database.', space.total],
    ['etcd_mvcc_db_total_size_in_use_in_bytes', 'gauge', 'The same without deleted records, estimated.', space.inUse],
    ['etcd_server_quota_backend_bytes', 'gauge', 'Bytes to which the database may grow.', space.quota],
    histogram('etcd_disk_wal_fsync_duration_seconds', 'Synced writes of the raft log.', logWrite),
    histogram('etcd_disk_backend_commit_duration_seconds', 'Writes of the database.', applyWrite),
  ];
}

/** gRPC's codes as Go names them, by number. */
const codeNames =
  `OK Canceled Unknown InvalidArgument DeadlineExceeded NotFound AlreadyExists PermissionDenied ResourceExhausted
  FailedPrecondition Aborted OutOfRange Unimplemented Internal Unavailable DataLoss Unauthenticated`.split(/\s+/);

function callFamilies({ receivedBytes, sentBytes, tallies }: CallMeter): Family[] {
  const methods = [...tallies].map(([served, tally]) => ({ ...tally, labels: labelsOf(served) }));
  const started = methods.map(({ labels, started: value }) => ({ value, labels }));
  const handled = methods.flatMap(({ handled: byCode, labels }) =>
    byCode.flatMap((value, code) => [{ value, labels: { grpc_code: codeNames[code], ...labels } }]),
  );
  return [
    ['grpc_server_started_total', 'counter', 'Calls that have begun.', started],
    ['grpc_server_handled_total', 'counter', 'Calls that have ended, by their code.', handled],
    ['etcd_network_client_grpc_received_bytes_total', 'counter', 'Bytes of requests from clients.', receivedBytes],
    ['etcd_network_client_grpc_sent_bytes_total', 'counter', 'Bytes of answers to clients.', sentBytes],
  ];
}

function labelsOf({ method, type }: ServedMethod): Labels {
  const [, service, name] = method.path.split('/');
  const streamType = method.requestStream ? 'bidi_stream' : 'server_stream';
  return { grpc_method: name, grpc_service: service, grpc_type: type === 'unary' ? 'unary' : streamType };
}

function renderFamily([name, type, help, values]: Family): string {
  const samples: readonly Sample[] = typeof values === 'number' ? [{ value: values }] : values;
  const lines = samples.map(({ labels = {}, metricName = name, value }) => {
    const pairs = Object.entries(labels).map(([label, text]) => `${label}="${text}"`);
    return `${metricName}${pairs.length === 0 ? '' : `{${pairs.join(',')}}`} ${value}\n`;
  });
  return `# HELP ${name} ${help}\n# TYPE ${name} ${type}\n${lines.join('')}`;
}
