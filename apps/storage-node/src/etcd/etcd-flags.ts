import type { ForeignOption } from '@flotilla/program';
import { nodeOptions } from '../option.ts';

/** An option of `flotilla-etcd`. Its key is its flag without the dashes. */
export interface EtcdFlag extends ForeignOption {
  /** The only value that can be honoured, for an option that selects something that a node always does, or never. */
  readonly only?: string | boolean | undefined;
  /** The value of a limit that is a constant here. A lower one is refused, since somebody may rely on it as a guard. */
  readonly limit?: number | undefined;
}

type Row = readonly [name: string, argument: string, description: string];

const honoured: readonly Row[] = [
  ['config-file', '<path>', "etcd's YAML file; with it, etcd's other flags and variables are ignored"],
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
  ['force-new-cluster', '', "make a cluster of one from this member's data, after the majority was lost for good"],
  ['listen-metrics-urls', '<urls>', 'addresses for /metrics and the probes alone'],
  ['cert-file', '<path>', 'the certificate of the https:// client URLs'],
  ['key-file', '<path>', 'the key of that certificate'],
  ['trusted-ca-file', '<path>', 'the authority that must have signed the certificate of every client'],
  ['client-cert-auth', '', "the common name of a client's certificate is its user"],
  ['peer-cert-file', '<path>', 'the certificate of an https:// peer URL, which this member also shows to the others'],
  ['peer-key-file', '<path>', 'the key of that certificate'],
  ['peer-trusted-ca-file', '<path>', 'the authority that must have signed the certificate of every member'],
  ['peer-client-cert-auth', '', 'members must show a certificate, as they always must at an https:// peer URL'],
  ['peer-cert-allowed-cn', '<names>', "the common names of which a member's certificate must have one"],
  ['peer-cert-allowed-hostname', '<names>', "the hosts for one of which a member's certificate must be valid"],
  ['peer-skip-client-san-verification', '', 'a member may connect from an address that its certificate does not name'],
  ['experimental-peer-skip-client-san-verification', '', 'the same, by its name before etcd 3.6'],
  ['tls-min-version', '<TLS1.2|TLS1.3>', 'the least version of TLS on all ports (default: TLS1.2)'],
  ['tls-max-version', '<TLS1.2|TLS1.3>', 'the greatest version of TLS (default: TLS1.3)'],
  ['cipher-suites', '<names>', 'the cipher suites that TLS may use'],
  ['cors', '<origins>', 'sites whose pages may use the JSON gateway (default: none)'],
  ['host-whitelist', '<names>', 'further names under which HTTP requests are accepted on loopback'],
  ['auto-compaction-mode', '<periodic|revision>', 'whether the retention is a time or revisions (default: periodic)'],
  ['auto-compaction-retention', '<amount>', 'the history to keep, such as 30m (default: 0, which keeps all)'],
  ['quota-backend-bytes', '<bytes>', 'the size of keys, values and history that raises NOSPACE (default: none)'],
  ['watch-progress-notify-interval', '<duration>', 'how often idle watches are told the revision (default: 10m)'],
  ['experimental-watch-progress-notify-interval', '<duration>', 'the same, by its name before etcd 3.6'],
  [
    'heartbeat-interval',
    '<ms>',
    "the time between a leader's heartbeats (default: 200, or 100 with an election timeout below 1000)",
  ],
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
  ['experimental-initial-corrupt-check', '', 'a start always verifies the data'],
  ['feature-gates', '<name=bool,...>', 'data are always verified at the start, and compared between members'],
  ['pre-vote', '', 'elections always begin with a pre-vote'],
  ['strict-reconfig-check', '', 'a change of members that would lose the majority is always refused'],
  ['metrics', '<basic|extensive>', 'there is one set of metrics'],
  ['logger', '<name>', 'there is one logger'],
  ['enable-pprof', '', "there are no profiles of Go's"],
  ['enable-v2', '', 'there is no API v2, as in etcd 3.6'],
];

const fixed: Readonly<Record<string, string | boolean>> = {
  'auto-tls': false,
  'peer-auto-tls': false,
  'auth-token': 'simple',
  'auth-token-ttl': '300',
  'bcrypt-cost': '10',
  'enable-grpc-gateway': true,
  'max-concurrent-streams': '4294967295',
  proxy: 'off',
};

/** Every replica must refuse the same requests, so no option changes these. */
const limits = { 'max-request-bytes': 1_572_864, 'max-txn-ops': 128 };

/** The options of `flotilla-node` that `flotilla-etcd` takes as they are. */
export const ownKeys = ['etcdSnapshot', 'etcdVersion', 'certs', 'insecure', 'http'] as const;

/** Every option of `flotilla-etcd`, in the order of the help. */
export const etcdFlags: readonly EtcdFlag[] = [
  ...honoured.map((row) => flagOf("etcd's options", row)),
  ...needless.map((row) => flagOf('Accepted and ignored', row)),
  ...Object.entries(limits).map(([name, limit]) => ({
    ...flagOf('Accepted and ignored', [name, '<number>', `the limit stays ${limit}; a lower one is refused`]),
    limit,
  })),
  ...Object.entries(fixed).map(([name, only]) => ({
    ...flagOf('Accepted with this value only', [name, typeof only === 'boolean' ? '' : '<value>', String(only)]),
    only,
  })),
  ...nodeOptions
    .filter(({ key }) => ownKeys.some((own) => own === key))
    .map((option) => ({ ...option, group: "Flotilla's own" })),
];

/** What the node will not do although the options, by flag, ask for it. */
export function shortfallsOf(values: Readonly<Record<string, unknown>>): string[] {
  return etcdFlags.flatMap(({ description, key, limit }) => {
    if (limit !== undefined && Number(values[key]) > limit) return [`${key} has no effect: the limit stays ${limit}`];
    const isMissing = (key === 'enable-pprof' || key === 'enable-v2') && values[key] === true;
    return isMissing ? [`${key} has no effect: ${description}`] : [];
  });
}

/** The meaning of a switch's value, in any of Go's spellings; `undefined` for any other text. */
export function switchOf(text: string): boolean | undefined {
  if (/^(1|t|true)$/i.test(text)) return true;
  return /^(0|f|false)$/i.test(text) ? false : undefined;
}

function flagOf(group: string, [key, argument, description]: Row): EtcdFlag {
  const environment = `ETCD_${key.replaceAll('-', '_').toUpperCase()}`;
  return { key, flag: `--${key}`, argument, environment, type: argument === '' ? 'flag' : 'text', description, group };
}
