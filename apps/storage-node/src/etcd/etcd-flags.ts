import type { ForeignOption } from '@flotilla/program';
import { nodeOptions } from '../option.ts';

/** An option of `flotilla-etcd`. Its key is its flag without the dashes. */
export interface EtcdFlag extends ForeignOption {
  /** The only value that can be honoured, for an option that selects something that a node always does, or never. */
  readonly only?: string | boolean | undefined;
}

type Row = readonly [name: string, argument: string, description: string];

const honoured: readonly Row[] = [
  ['name', '<name>', "this member's name (default: default)"],
  ['data-dir', '<path>', "the directory for the member's data (default: NAME.etcd)"],
  ['listen-client-urls', '<urls>', 'where clients connect (default: http://localhost:2379)'],
  ['advertise-client-urls', '<urls>', 'the client URLs in the member list (default: --listen-client-urls)'],
  ['listen-peer-urls', '<url>', "where members and Flotilla's own clients connect (default: http://localhost:2380)"],
  [
    'initial-advertise-peer-urls',
    '<url>',
    'the peer URL under which others reach this member (default: as in --initial-cluster)',
  ],
  ['initial-cluster', '<name=url,...>', 'the members with their peer URLs (default: this member alone)'],
  ['initial-cluster-state', '<new|existing>', 'whether empty members start a new cluster, or only join one'],
  ['listen-metrics-urls', '<urls>', 'addresses for /metrics and the probes alone'],
  ['cert-file', '<path>', 'the certificate of the https:// client URLs'],
  ['key-file', '<path>', 'the key of that certificate'],
  ['trusted-ca-file', '<path>', 'the authority that must have signed the certificate of every client'],
  ['client-cert-auth', '', "the common name of a client's certificate is its user"],
  ['cors', '<origins>', 'sites whose pages may use the JSON gateway (default: none)'],
  ['host-whitelist', '<names>', 'further names under which HTTP requests are accepted on loopback'],
  ['auto-compaction-mode', '<periodic|revision>', 'whether the retention is a time or revisions (default: periodic)'],
  ['auto-compaction-retention', '<amount>', 'the history to keep, such as 30m (default: 0, which keeps all)'],
  ['quota-backend-bytes', '<bytes>', 'the size of keys, values and history that raises NOSPACE (default: none)'],
  ['watch-progress-notify-interval', '<duration>', 'how often idle watches are told the revision (default: 10m)'],
  ['experimental-watch-progress-notify-interval', '<duration>', 'the same, by its name before etcd 3.6'],
  ['heartbeat-interval', '<ms>', "the time between a leader's heartbeats (default: 100)"],
  ['election-timeout', '<ms>', 'silence of the leader after which a follower campaigns (default: 1000)'],
  ['snapshot-count', '<entries>', 'applied entries after which the raft log is compacted'],
  ['log-level', '<level>', 'debug, info, warn, error, panic or fatal (default: info)'],
  ['log-format', '<json|console>', 'the form of the log (default: console on a terminal, else json)'],
  ['log-outputs', '<stderr|stdout>', 'where the log goes (default: stderr)'],
];

const needless: readonly Row[] = [
  ['initial-cluster-token', '<token>', 'every new cluster draws an id of its own'],
  ['max-snapshots', '<files>', 'files of snapshots are removed once they are sent'],
  ['max-wals', '<files>', 'files of the log are removed once they are compacted'],
  ['unsafe-no-fsync', '', 'writes are synced all the same'],
];

const fixed: Readonly<Record<string, string | boolean>> = {
  'auto-tls': false,
  'enable-grpc-gateway': true,
  'enable-pprof': false,
  'enable-v2': false,
  'experimental-initial-corrupt-check': true,
  'feature-gates': 'InitialCorruptCheck=true',
  'force-new-cluster': false,
  logger: 'zap',
  'max-request-bytes': '1572864',
  'max-txn-ops': '128',
  metrics: 'basic',
  'pre-vote': true,
  'strict-reconfig-check': true,
  'tls-min-version': 'TLS1.2',
};

/** The options of `flotilla-node` that `flotilla-etcd` takes as they are. */
export const ownKeys = ['etcdSnapshot', 'etcdVersion', 'certs', 'insecure', 'http'] as const;

/** Every option of `flotilla-etcd`, in the order of the help. */
export const etcdFlags: readonly EtcdFlag[] = [
  ...honoured.map((row) => flagOf("etcd's options", row)),
  ...needless.map((row) => flagOf('Accepted and ignored', row)),
  ...Object.entries(fixed).map(([name, only]) => ({
    ...flagOf('Accepted with this value only', [name, typeof only === 'boolean' ? '' : '<value>', String(only)]),
    only,
  })),
  ...nodeOptions
    .filter(({ key }) => ownKeys.some((own) => own === key))
    .map((option) => ({ ...option, group: "Flotilla's own" })),
];

/** etcd's other options, by the beginning of their names, with what takes their place. */
const refusals: readonly (readonly [names: RegExp, advice: string])[] = [
  [/^peer-/, 'members know each other by the certificates of `flotilla cert`: give those with --certs'],
  [/^discovery/, 'name the members with --initial-cluster'],
  [/^config-file$/, 'give the options as flags or as ETCD_ variables'],
  [/^wal-dir$/, 'the raft log is in the folder log of --data-dir'],
  [/^(auth-token|bcrypt-cost|cipher-suites|client-(crl|cert|key)-|tls-|self-signed-|listen-client-http-urls)/, ''],
  [/^(backend-|compact|corrupt-check-|bootstrap-defrag-|snapshot-catchup-|memory-mlock)/, ''],
  [/^(experimental-|enable-|proxy|v2-|grpc-keepalive-|socket-reuse-|raft-|max-|warning-|distributed-tracing-)/, ''],
  [/^(log-|debug$|downgrade-check-time|initial-election-tick-advance)/, ''],
];

/** Why an option that `etcdFlags` lacks is refused; `undefined` for a name that etcd does not have either. */
export function refusalOfFlag(name: string): string | undefined {
  const advice = refusals.find(([names]) => names.test(name))?.[1];
  if (advice === undefined) return undefined;
  return `Flotilla cannot honour this option of etcd${advice === '' ? '' : `; ${advice}`}`;
}

function flagOf(group: string, [key, argument, description]: Row): EtcdFlag {
  const environment = `ETCD_${key.replaceAll('-', '_').toUpperCase()}`;
  return { key, flag: `--${key}`, argument, environment, type: argument === '' ? 'flag' : 'text', description, group };
}
