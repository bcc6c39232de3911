import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { isWildcard, OptionsConfigError, type OptionViolation, portOf } from '@flotilla/program';
import { hostOf, isLoopback } from '@flotilla/runtime';
import { defaultStorageNodeConfig, resolveStorageNodeConfig, type StorageNodeConfig } from '../config.ts';
import { addressOfUrl, isPortUrl, urlList } from './client-options.ts';
import { durationMsOf } from './duration.ts';
import { etcdFlags, ownKeys } from './etcd-flags.ts';
import { hasPeerFiles } from './peer-options.ts';

/** The node that etcd's options describe. */
export interface EtcdMemberPlan {
  readonly config: StorageNodeConfig;
  /** Whether `--http` was given. */
  readonly hasHttp: boolean;
  readonly forceNewCluster: boolean;
  readonly logOutput: 'stdout' | 'stderr';
}

type NodeValues = { [Key in keyof StorageNodeConfig]?: unknown };

/** The options of a node that take the text of one of etcd's as it is. */
const copied = {
  etcdName: 'name',
  dataDir: 'data-dir',
  etcdListen: 'listen-client-urls',
  etcdAdvertise: 'advertise-client-urls',
  etcdMetricsListen: 'listen-metrics-urls',
  etcdCertFile: 'cert-file',
  etcdKeyFile: 'key-file',
  etcdTrustedCaFile: 'trusted-ca-file',
  etcdClientCertAuth: 'client-cert-auth',
  etcdPeerCertFile: 'peer-cert-file',
  etcdPeerKeyFile: 'peer-key-file',
  etcdPeerTrustedCaFile: 'peer-trusted-ca-file',
  etcdPeerAllowedCn: 'peer-cert-allowed-cn',
  etcdPeerAllowedHostname: 'peer-cert-allowed-hostname',
  tlsMinVersion: 'tls-min-version',
  tlsMaxVersion: 'tls-max-version',
  tlsCipherSuites: 'cipher-suites',
  etcdAutoCompactionMode: 'auto-compaction-mode',
  etcdAutoCompactionRetention: 'auto-compaction-retention',
  allowOrigins: 'cors',
  allowHosts: 'host-whitelist',
} as const;

/** The option of etcd to blame for each further option of a node. */
const derived = {
  listen: 'listen-peer-urls',
  advertise: 'initial-advertise-peer-urls',
  join: 'initial-cluster',
  tickIntervalMs: 'heartbeat-interval',
  heartbeatTicks: 'heartbeat-interval',
  electionTicks: 'election-timeout',
  logGcThreshold: 'snapshot-count',
  etcdQuotaBackendBytes: 'quota-backend-bytes',
} as const;

/** etcd's options as they were given, by flag, and what is wrong with them. */
class GivenOptions {
  readonly violations: OptionViolation[] = [];
  readonly values: Readonly<Record<string, unknown>>;

  constructor(values: Readonly<Record<string, unknown>>) {
    this.values = values;
  }

  text(option: string): string | undefined {
    return this.values[option] as string | undefined;
  }

  /** Only the first reason for each option is kept: the others follow from it. */
  refuse(option: string, reason: string): undefined {
    if (this.violations.every((known) => known.option !== option)) {
      this.violations.push({ option, value: this.values[option], reason });
    }
  }

  choice<Meaning>(option: string, meanings: Readonly<Record<string, Meaning>>): Meaning | undefined {
    const text = this.text(option);
    if (text === undefined) return undefined;
    if (Object.hasOwn(meanings, text)) return meanings[text];
    return this.refuse(option, `expected one of ${Object.keys(meanings).join(', ')}`);
  }

  count(option: string): number | undefined {
    const text = this.text(option);
    if (text === undefined) return undefined;
    return /^[1-9]\d*$/.test(text) ? Number(text) : this.refuse(option, 'expected a whole number from 1');
  }
}

/** Translates etcd's options, by flag, into those of a node. @throws {OptionsConfigError} with violations by etcd's flags. */
export function planMember(values: Readonly<Record<string, unknown>>): EtcdMemberPlan {
  const given = new GivenOptions(values);
  for (const { key, limit, only, type } of etcdFlags) {
    if (values[key] === undefined) continue;
    if (type === 'flag' && typeof values[key] !== 'boolean') given.refuse(key, 'expected true or false');
    if (only !== undefined && values[key] !== only) given.refuse(key, `Flotilla can honour only ${only}`);
    if (limit !== undefined && (given.count(key) ?? limit) < limit)
      given.refuse(key, `Flotilla cannot honour less than ${limit}`);
  }
  const name = given.text('name') ?? 'default';
  const logOutput = given.choice('log-outputs', { default: 'stderr', stderr: 'stderr', stdout: 'stdout' } as const);
  const node: NodeValues = {
    ...{ etcdName: name, dataDir: `${name}.etcd`, etcdListen: 'http://localhost:2379' },
    etcdAutoCompactionRetention: '0',
    // Neither port is opened, but no other address may be refused for being the same.
    ...{ http: '127.0.0.1:0', schedulerListen: '127.0.0.1:0' },
    ...withoutUndefined({
      ...Object.fromEntries(Object.entries(copied).map(([key, flag]) => [key, values[flag]])),
      ...Object.fromEntries(ownKeys.map((key) => [key, values[key]])),
      ...membersOf(given, name),
      ...peerChecksOf(given),
      ...timesOf(given),
      ...logsOf(given),
      etcdQuotaBackendBytes: quotaOf(given),
    }),
  };
  refuseDataOfEtcd(given, String(node.dataDir));
  const config = resolve(given, { insecure: isMeantToBeOpen(node), ...node });
  if (config === undefined || given.violations.length > 0) throw new OptionsConfigError(given.violations);
  return {
    config,
    hasHttp: values['http'] !== undefined,
    forceNewCluster: values['force-new-cluster'] === true,
    logOutput: logOutput ?? 'stderr',
  };
}

function resolve(given: GivenOptions, node: NodeValues): StorageNodeConfig | undefined {
  try {
    return resolveStorageNodeConfig(node);
  } catch (error) {
    if (!(error instanceof OptionsConfigError)) throw error;
    const flags: Readonly<Record<string, string>> = { ...copied, ...derived };
    for (const { option, reason } of error.violations) {
      given.refuse(flags[option] ?? option, reason.replace('flotilla-node', 'flotilla-etcd'));
    }
    return undefined;
  }
}

function membersOf(given: GivenOptions, name: string): NodeValues {
  const scheme = hasPeerTls(given) ? 'https' : 'http';
  const addressOf = (option: string, text: string | undefined): string | undefined => {
    const [url, ...more] = urlList(text);
    if (url === undefined) return undefined;
    if (more.length > 0) return given.refuse(option, 'a member has one peer URL');
    if (!isPortUrl(url)) return given.refuse(option, 'expected http://host:port or https://host:port');
    if (url.startsWith(`${scheme}:`)) return addressOfUrl(url);
    return given.refuse(option, 'peer URLs are https:// with --peer-cert-file or --certs, and http:// without');
  };
  const members = new Map<string, string | undefined>();
  for (const entry of urlList(given.text('initial-cluster'))) {
    const [, member = '', url] = /^([^=]+)=(.+)$/.exec(entry) ?? [];
    if (url === undefined) given.refuse('initial-cluster', 'expected name=url, or several with commas between them');
    if (members.has(member))
      given.refuse('initial-cluster', `a member has one peer URL, and ${JSON.stringify(member)} has two`);
    members.set(member, addressOf('initial-cluster', url));
  }
  if (members.size > 0 && !members.has(name))
    given.refuse('initial-cluster', `lacks this member's --name ${JSON.stringify(name)}`);
  const listen = addressOf('listen-peer-urls', given.text('listen-peer-urls')) ?? 'localhost:2380';
  const listed = members.get(name);
  const advertised = addressOf('initial-advertise-peer-urls', given.text('initial-advertise-peer-urls')) ?? listed;
  if (listed !== undefined && listed !== advertised) {
    given.refuse('initial-advertise-peer-urls', `differs from this member's URL in --initial-cluster`);
  }
  const others = [...members.values()].filter((address) => address !== undefined && address !== listed);
  const isJoining = given.choice('initial-cluster-state', { new: false, existing: true }) === true;
  if (isJoining && others.length === 0)
    given.refuse('initial-cluster-state', 'needs other members in --initial-cluster');
  if (others.length > 0 && given.text('etcdSnapshot') !== undefined) {
    // Any member may be the one that founds the cluster.
    given.refuse(
      'etcdSnapshot',
      'is for a member that starts alone; the others join it with --initial-cluster-state existing',
    );
  }
  const advertise = advertised ?? (isWildcard(listen) ? `localhost:${portOf(listen)}` : undefined);
  return {
    listen,
    advertise: advertise === listen && portOf(listen) === 0 ? undefined : advertise,
    // Nodes found a cluster only by a list that has themselves in it.
    join: others.length === 0 ? undefined : (isJoining ? others : [...members.values()]).join(','),
    // The scheduler raises and lowers this as members come and go.
    maxPeerCount: Math.max(1, members.size),
  };
}

function hasPeerTls(given: GivenOptions): boolean {
  return ['certs', 'peer-cert-file', 'peer-key-file', 'peer-trusted-ca-file'].some(
    (option) => given.text(option) !== undefined,
  );
}

function peerChecksOf(given: GivenOptions): NodeValues {
  if (given.values['peer-client-cert-auth'] === true && !hasPeerTls(given)) {
    given.refuse('peer-client-cert-auth', 'needs --peer-cert-file, --peer-key-file and --peer-trusted-ca-file');
  }
  const isSkipped = ['', 'experimental-'].some(
    (prefix) => given.values[`${prefix}peer-skip-client-san-verification`] === true,
  );
  return { etcdPeerAnyAddress: isSkipped || undefined };
}

function timesOf(given: GivenOptions): NodeValues {
  const electionMs = given.count('election-timeout') ?? 1_000;
  // A node's own default, where the timeout leaves room for it. Heartbeats are most of what an idle member does.
  const heartbeatMs = given.count('heartbeat-interval') ?? (electionMs < 1_000 ? 100 : 200);
  if (electionMs < 5 * heartbeatMs)
    given.refuse('election-timeout', 'must be at least five times --heartbeat-interval');
  // Leases age by ticks, which must stay short.
  const tickIntervalMs = Math.min(heartbeatMs, defaultStorageNodeConfig.tickIntervalMs);
  const entries = given.count('snapshot-count');
  const intervals = ['', 'experimental-'].map((prefix) => {
    const option = `${prefix}watch-progress-notify-interval`;
    const ms = durationMsOf(given.text(option) ?? '0');
    if (ms === undefined || ms > 86_400_000)
      return given.refuse(option, 'expected a duration such as 5s, of 24h at most');
    // As in etcd, 0 is the default, and 100 ms is the least.
    return ms === 0 ? undefined : Math.max(100, Math.round(ms));
  });
  return {
    tickIntervalMs,
    heartbeatTicks: Math.round(heartbeatMs / tickIntervalMs),
    electionTicks: Math.round(electionMs / tickIntervalMs),
    logGcThreshold: entries,
    logGcMaxEntries: Math.max(entries ?? 0, defaultStorageNodeConfig.logGcMaxEntries),
    etcdProgressIntervalMs: intervals[0] ?? intervals[1],
  };
}

/** 0 is the default, and a negative number turns the quota off. */
function quotaOf(given: GivenOptions): number | undefined {
  return /^(0|-\d+)$/.test(given.text('quota-backend-bytes') ?? '0') ? undefined : given.count('quota-backend-bytes');
}

function logsOf(given: GivenOptions): NodeValues {
  const levels = { debug: 'debug', info: 'info', warn: 'warn', error: 'error', panic: 'fatal', fatal: 'fatal' };
  return {
    logLevel: given.choice('log-level', levels),
    logFormat: given.choice('log-format', { json: 'json', console: 'pretty' }),
  };
}

/**
 * Whether URLs that other machines can reach stand for `--insecure`, as they do in etcd. They do not where clients must show certificates,
 * because the peer URL would let everybody around that.
 */
function isMeantToBeOpen(node: NodeValues): boolean {
  const { certs, etcdListen, etcdTrustedCaFile, listen } = node;
  const addresses = [...(hasPeerFiles(node) ? [] : [String(listen)]), ...urlList(String(etcdListen)).map(addressOfUrl)];
  return (
    certs === undefined && etcdTrustedCaFile === undefined && addresses.some((address) => !isLoopback(hostOf(address)))
  );
}

/** A node would begin empty beside etcd's files, and its clients would take their data for lost. */
function refuseDataOfEtcd(given: GivenOptions, dataDir: string): void {
  const database = join(dataDir, 'member', 'snap', 'db');
  if (!existsSync(database)) return;
  given.refuse(
    'data-dir',
    `holds the data of an etcd: give a new directory, and --etcd-snapshot ${database} to import them`,
  );
}

function withoutUndefined(values: NodeValues): NodeValues {
  return Object.fromEntries(Object.entries(values).filter(([, value]) => value !== undefined));
}
