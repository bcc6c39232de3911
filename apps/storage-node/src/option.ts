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
  ['dataDir', '<path>', "the directory for the node's data"],
  ['listen', '<host:port>', 'the address for clients and other nodes'],
  ['advertise', '<host:port>', 'the address under which others reach this process, if it differs from --listen'],
  {
    key: 'label',
    argument: '<key=value,...>',
    type: 'text',
    isList: true,
    description: "where the node is, such as zone=north,host=db1; host is the machine's name unless given",
  },
  ['http', '<host:port>', 'the address of the console, /livez, /readyz, /metrics and /status'],
  [
    'console',
    '<on|read-only|off>',
    'the web console; by default it can change data only if --http is a loopback address',
  ],
  ['renewal', '<on|off>', 'whether a node with damaged data rejoins as an empty store, if other nodes have the data'],
  ['scrubBytesPerSecond', '<bytes>', 'the rate at which the data are verified in the background; 0 turns that off'],
  ['shutdownTimeoutMs', '<ms>', 'the longest time that a shutdown spends on transferring leadership'],
  ...protectionRows,
  ['tlsMinVersion', '<TLS1.2|TLS1.3>', 'the least version of TLS; by default TLS1.2'],
  ['tlsMaxVersion', '<TLS1.2|TLS1.3>', 'the greatest version of TLS; by default TLS1.3'],
  ['tlsCipherSuites', '<names>', 'the cipher suites that TLS may use, such as TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256'],
  ...siteRows,
];
const clusterRows: readonly Row[] = [
  [
    'join',
    '<host:port,...>',
    'addresses of nodes of the cluster; to start a new cluster, give each node the list of all',
  ],
  [
    'scheduler',
    '<host:port>',
    'address of a separate scheduler; without this or --join, the node starts a new cluster',
  ],
  ['schedulerListen', '<host:port>', 'where the scheduler inside the node listens'],
  ['maxPeerCount', '<replicas>', 'replicas of each region, if this node starts a new cluster'],
  ['coordination', '<on|off>', 'locks, registry and configuration; must be equal on all nodes from their first start'],
  ['machines', '<file>', 'a module whose default export is the array of the machines that the node runs'],
  ['etcdSnapshot', '<path>', 'a snapshot of etcd to load into a new cluster'],
  [
    'etcdAutoCompactionMode',
    '<periodic|revision>',
    'whether the retention is a time (the default) or a number of revisions',
  ],
  [
    'etcdAutoCompactionRetention',
    '<amount>',
    "history of etcd's keys to keep, such as 30m; 0 keeps all; by default 10m and 100,000 revisions",
  ],
  [
    'etcdQuotaBackendBytes',
    '<bytes>',
    "size of etcd's keys, values and history beyond which puts are refused; by default no limit",
  ],
  ['etcdPeerCertFile', '<path>', "an etcd member's peer certificate, which takes the place of --certs"],
  ['etcdPeerKeyFile', '<path>', 'the key of that certificate'],
  ['etcdPeerTrustedCaFile', '<path>', 'the authority that must have signed the peer certificate of every node'],
  ['etcdPeerAllowedCn', '<names>', 'the common names of which a peer certificate must have one'],
  ['etcdPeerAllowedHostname', '<names>', 'the hosts for one of which a peer certificate must be valid'],
  ['etcdPeerAnyAddress', '', 'let a node connect from an address that its peer certificate does not name'],
  ['versionLifetimeMs', '<ms>', 'how long old versions can be read, unless the setting versionLifetimeSec says'],
];
const etcdRows: readonly Row[] = [
  ['etcdListen', '<urls>', "additional addresses that serve only etcd's clients, such as https://10.0.0.1:2379"],
  ['etcdAdvertise', '<urls>', 'the client URLs in the member list, if they differ from --etcd-listen'],
  ['etcdName', '<name>', "the node's name in the member list"],
  ['etcdCertFile', '<path>', "the certificate of the https:// addresses, like etcd's --cert-file"],
  ['etcdKeyFile', '<path>', 'the key of that certificate'],
  [
    'etcdTrustedCaFile',
    '<path>',
    'the authority that must have signed the certificate of every client of those addresses',
  ],
  ['etcdClientCertAuth', '', "the common name of a client's certificate is its user, once accounts are enabled"],
  ['etcdMetricsListen', '<urls>', "addresses that serve only etcd's /metrics and probes"],
  ['etcdVersion', '<version>', `the version of etcd that the node reports; by default ${defaultEtcdVersion}`],
  ['etcdProgressIntervalMs', '<ms>', 'how often idle watches are told the revision; by default every ten minutes'],
];
const logRows: readonly Row[] = [
  ['logLevel', '<level>', 'trace, debug, info, warn, error or fatal'],
  ['logFormat', '<format>', 'pretty, json, or auto: pretty on a terminal'],
];
const raftRows: readonly Row[] = [
  ['tickIntervalMs', '<ms>', 'the length of a raft tick'],
  ['electionTicks', '<ticks>', 'a follower campaigns after one to two times this many ticks without a leader'],
  ['heartbeatTicks', '<ticks>', "ticks between a leader's heartbeats"],
  ['logGcIntervalMs', '<ms>', 'how often a leader checks whether to compact its log'],
  ['logGcThreshold', '<entries>', 'the log is compacted once every replica has this many applied entries'],
  ['logGcMaxEntries', '<entries>', 'the most entries kept for a slow follower; beyond that it gets a snapshot'],
  ['regionMaxBytes', '<bytes>', 'the size at which a region is split if it can move; if changed, any region'],
  ['regionSplitBytes', '<bytes>', 'size of the parts of a region that is split'],
  [
    'grownRegionBytes',
    '<bytes>',
    'how large a region grows that can move nowhere: 4 GiB, or 0 (no growth) if another size is changed',
  ],
  ['splitCheckIntervalMs', '<ms>', 'how often a leader checks whether its region has to be split'],
  ['snapshotGcIntervalMs', '<ms>', 'how often the files of snapshots that are no longer needed are removed'],
  ['regionHeartbeatIntervalMs', '<ms>', 'how often leaders report their regions to the scheduler'],
  ['hibernateAfterMs', '<ms>', 'how long a region is idle before it hibernates; 0 keeps all awake'],
  ['idleRegionHeartbeatIntervalMs', '<ms>', 'how often leaders report regions that hibernate'],
  ['storeHeartbeatIntervalMs', '<ms>', 'how often the store reports itself to the scheduler'],
  [
    'diskStallMs',
    '<ms>',
    'how long the disk may hang before the node hands over what it leads; 0 turns that off, also for a node that is starved of CPU time',
  ],
  ['consistencyCheckIntervalMs', '<ms>', 'how often the replicas of each region are compared; 0 turns that off'],
  ['consistencyCheckBytesPerSecond', '<bytes>', 'bytes that the store hashes in a second for these comparisons'],
  ['consistencyChecksPerSecond', '<regions>', 'the most comparisons that the store begins in a second'],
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
