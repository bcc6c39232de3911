import { defaultEtcdVersion } from '@flotilla/etcd-server';
import {
  type OptionRow,
  type ProgramOption,
  programOptions,
  protectionRows,
  type ShortRow,
  siteRows,
} from '@flotilla/program';
import type { StorageNodeConfig } from './config.ts';

/** One option of a node, in a group of the help. */
export interface NodeOption extends ProgramOption<keyof StorageNodeConfig> {
  readonly group: 'Node' | 'Cluster' | "etcd's clients" | 'Logs' | 'Raft';
}

type Row = OptionRow<NodeOption['key']> | ShortRow<NodeOption['key']>;

const nodeRows: readonly Row[] = [
  ['dataDir', '<path>', 'where the node keeps everything'],
  ['listen', '<host:port>', 'gRPC, for clients and other stores'],
  ['advertise', '<host:port>', 'where others reach it, if not at the address it listens on'],
  ['http', '<host:port>', 'the console, /livez, /readyz, /metrics and /status'],
  [
    'console',
    '<on|read-only|off>',
    'pages that show the cluster; unless given, they change data only where http is loopback',
  ],
  [
    'renewal',
    '<on|off>',
    'whether a node with damaged data joins its cluster anew, if the cluster can do without them',
  ],
  ['scrubBytesPerSecond', '<bytes>', 'the rate at which the data are verified in the background; 0 turns that off'],
  ['shutdownTimeoutMs', '<ms>', 'the longest a shutdown spends on handing leadership away'],
  ...protectionRows,
  ...siteRows,
];
const clusterRows: readonly Row[] = [
  ['join', '<host:port,...>', 'addresses of the cluster; empty nodes that all list each other and themselves found it'],
  ['scheduler', '<host:port>', "the cluster's scheduler, where that is no node; with neither, a cluster begins"],
  ['schedulerListen', '<host:port>', 'where the scheduler inside the node listens'],
  ['maxPeerCount', '<replicas>', 'replicas of each region in a new cluster of the scheduler inside'],
  [
    'coordination',
    '<on|off>',
    'locks, registry and configuration for applications; the same on all nodes, from the first on',
  ],
  ['etcdSnapshot', '<path>', 'a snapshot of etcd with which a new cluster begins'],
  [
    'etcdAutoCompactionMode',
    '<periodic|revision>',
    'whether the retention is a time, as it is unless given, or revisions',
  ],
  [
    'etcdAutoCompactionRetention',
    '<amount>',
    "history of etcd's keys to keep, such as 30m; 0 keeps all; unless given, 10m and 100,000 revisions",
  ],
  [
    'etcdQuotaBackendBytes',
    '<bytes>',
    "size of etcd's keys, values and history beyond which puts are refused; unless given, none",
  ],
  ['versionLifetimeMs', '<ms>', 'how long old versions of transactional keys can be read'],
];
const etcdRows: readonly Row[] = [
  ['etcdListen', '<urls>', "further addresses, for etcd's clients alone, such as https://10.0.0.1:2379"],
  ['etcdAdvertise', '<urls>', 'where the member list sends clients, if not to those addresses'],
  ['etcdName', '<name>', "the node's name in the member list"],
  ['etcdCertFile', '<path>', 'the certificate of the https:// addresses, as etcd takes it'],
  ['etcdKeyFile', '<path>', 'the key of that certificate'],
  ['etcdTrustedCaFile', '<path>', 'the authority that must have signed the certificate of every client there'],
  ['etcdClientCertAuth', '', "the common name of a client's certificate is its user, once accounts are enabled"],
  ['etcdMetricsListen', '<urls>', "addresses for etcd's /metrics and probes alone"],
  ['etcdVersion', '<version>', `the version of etcd that the node reports; ${defaultEtcdVersion} unless given`],
  ['etcdProgressIntervalMs', '<ms>', 'how often idle watches are told the revision; ten minutes unless given'],
];
const logRows: readonly Row[] = [
  ['logLevel', '<level>', 'trace, debug, info, warn, error or fatal'],
  ['logFormat', '<format>', 'pretty, json, or auto: pretty on a terminal'],
];
const raftRows: readonly Row[] = [
  ['tickIntervalMs', '<ms>', 'one raft tick'],
  ['electionTicks', '<ticks>', 'silence of the leader after which a follower campaigns, times 1 to 2'],
  ['heartbeatTicks', '<ticks>', "ticks between a leader's heartbeats"],
  ['logGcIntervalMs', '<ms>', 'how often a leader considers compacting its log'],
  ['logGcThreshold', '<entries>', 'applied entries held by every replica before they are compacted'],
  ['logGcMaxEntries', '<entries>', 'entries kept for a slow follower before a snapshot serves it'],
  ['regionMaxBytes', '<bytes>', 'size from which on a region is split'],
  ['regionSplitBytes', '<bytes>', 'size of the parts of a region that is split'],
  ['splitCheckIntervalMs', '<ms>', 'how often a leader considers having its region measured'],
  ['snapshotGcIntervalMs', '<ms>', 'how often the files of snapshots that are no longer needed are removed'],
  ['regionHeartbeatIntervalMs', '<ms>', 'how often leaders report their regions to the scheduler'],
  ['hibernateAfterMs', '<ms>', 'how long a region is idle before it hibernates; 0 keeps all awake'],
  ['idleRegionHeartbeatIntervalMs', '<ms>', 'how often leaders report regions that hibernate'],
  ['storeHeartbeatIntervalMs', '<ms>', 'how often the store reports itself to the scheduler'],
  ['consistencyCheckIntervalMs', '<ms>', 'how often the replicas of each region are compared; 0 is never'],
  ['consistencyCheckBytesPerSecond', '<bytes>', 'bytes that the store hashes in a second for these comparisons'],
  ['consistencyChecksPerSecond', '<regions>', 'comparisons that the store begins in a second at most'],
];

/** Every option of a node, in the order of the help. */
export const nodeOptions: readonly NodeOption[] = [
  ...rowsOf('Node', nodeRows),
  ...rowsOf('Cluster', clusterRows),
  ...rowsOf("etcd's clients", etcdRows),
  ...rowsOf('Logs', logRows),
  ...rowsOf('Raft', raftRows),
];

function rowsOf(group: NodeOption['group'], rows: readonly Row[]): NodeOption[] {
  return programOptions('FLOTILLA_', rows).map((option) => ({ ...option, group }));
}
