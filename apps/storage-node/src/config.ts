import { defaultScrubBytesPerSecond } from '@flotilla/engine';
import {
  dialAddress,
  dialAddresses,
  isWildcard,
  listenAddress,
  logFormat,
  logLevel,
  OptionsConfigError,
  type OptionViolation,
  portOf,
  protectionSchema,
  protectionViolations,
  schemaViolations,
  siteSchema,
  wholeNumber,
} from '@flotilla/program';
import * as z from 'zod';
import { etcdClientSchema, etcdClientViolations } from './etcd/client-options.ts';
import { etcdPeerSchema, etcdPeerViolations, hasPeerFiles } from './etcd/peer-options.ts';
import { retentionOf } from './history-retention.ts';
import { labelSchema } from './node-labels.ts';
import { tlsLimitSchema, tlsLimitViolations } from './tls-limits.ts';

/** The schema of the options. Its keys are the options' names in configuration files. */
export const storageNodeSchema = z.object({
  dataDir: z.string().min(1, { error: 'expected a path' }),
  listen: listenAddress,
  http: listenAddress,
  console: z.enum(['on', 'read-only', 'off'], { error: 'expected on, read-only or off' }).optional(),
  advertise: dialAddress.optional(),
  label: labelSchema.optional(),
  ...protectionSchema,
  ...tlsLimitSchema,
  ...siteSchema,
  scheduler: dialAddress.optional(),
  join: dialAddresses.optional(),
  schedulerListen: listenAddress,
  maxPeerCount: wholeNumber(1, 15),
  coordination: z.enum(['on', 'off'], { error: 'expected on or off' }),
  machines: z.string().min(1, { error: 'expected a path' }).optional(),
  etcdSnapshot: z.string().min(1, { error: 'expected a path' }).optional(),
  etcdAutoCompactionMode: z.enum(['periodic', 'revision'], { error: 'expected periodic or revision' }).optional(),
  etcdAutoCompactionRetention: z.string({ error: 'expected text, such as "30m" or "1000"' }).optional(),
  etcdQuotaBackendBytes: wholeNumber(0, Number.MAX_SAFE_INTEGER).optional(),
  etcdVersion: z
    .string()
    .regex(/^3\.\d{1,3}\.\d{1,3}$/, { error: 'expected a version such as 3.5.24' })
    .optional(),
  ...etcdClientSchema,
  ...etcdPeerSchema,
  etcdProgressIntervalMs: wholeNumber(100, 86_400_000).optional(),
  renewal: z.enum(['on', 'off'], { error: 'expected on or off' }),
  versionLifetimeMs: wholeNumber(1_000, 31_536_000_000),
  logLevel,
  logFormat,
  tickIntervalMs: wholeNumber(1, 10_000),
  electionTicks: wholeNumber(2, 1_000),
  heartbeatTicks: wholeNumber(1, 999),
  logGcIntervalMs: wholeNumber(10, 3_600_000),
  logGcThreshold: wholeNumber(1, 1_000_000),
  logGcMaxEntries: wholeNumber(1, 100_000_000),
  regionMaxBytes: wholeNumber(1_024, 1_000_000_000_000),
  regionSplitBytes: wholeNumber(1_024, 1_000_000_000_000),
  grownRegionBytes: wholeNumber(0, 1_000_000_000_000).optional(),
  splitCheckIntervalMs: wholeNumber(10, 3_600_000),
  snapshotGcIntervalMs: wholeNumber(10, 3_600_000),
  regionHeartbeatIntervalMs: wholeNumber(10, 600_000),
  hibernateAfterMs: wholeNumber(0, 3_600_000),
  idleRegionHeartbeatIntervalMs: wholeNumber(10, 3_600_000),
  storeHeartbeatIntervalMs: wholeNumber(10, 600_000),
  diskStallMs: wholeNumber(0, 3_600_000),
  scrubBytesPerSecond: wholeNumber(0, 1_000_000_000_000),
  consistencyCheckIntervalMs: wholeNumber(0, 31_536_000_000),
  consistencyCheckBytesPerSecond: wholeNumber(1_024, 1_000_000_000_000),
  consistencyChecksPerSecond: wholeNumber(1, 1_000),
  shutdownTimeoutMs: wholeNumber(0, 600_000),
});

/**
 * How a storage node runs. Addresses are host:port; times are in milliseconds.
 *
 * - `dataDir`: everything the node keeps. One node at a time.
 * - `listen`, `http`: gRPC for clients and other stores; health and metrics.
 * - `console`: whether `http` has pages that show the cluster, and whether they may change its data. Unless given, they may where only
 *   this machine reaches them.
 * - `advertise`: where other stores and clients reach `listen`, if elsewhere.
 * - `label`: where the node is, as in `zone=north,host=db1`. Unless given, `host` is the machine's name.
 * - `certs`, `insecure`: one of them is needed where other machines can connect.
 * - `tlsMinVersion`, `tlsMaxVersion`, `tlsCipherSuites`: what TLS may use on every port, with etcd's names.
 * - `allowHosts`, `allowOrigins`: further names under which HTTP requests are accepted, and sites whose pages may make them; lists with commas.
 * - `join`: addresses of a cluster, nodes' or schedulers', with commas between them. The node becomes one of the cluster's, and while the
 *   scheduler has too few members, it runs one. Empty nodes that all have the same list, themselves included, found the cluster.
 * - `scheduler`: the cluster's scheduler, where that runs in processes of its own. With neither, the node begins a cluster, with the
 *   first member of its scheduler inside, also served at `schedulerListen`, for `maxPeerCount` replicas of each region.
 * - `coordination`: whether the cluster has a coordination machine, in a region of its own. The same on all its nodes, from the
 *   first one on.
 * - `machines`: a module whose default export is an array of the machines that the node runs, each from `defineMachine`.
 * - `etcdSnapshot`: a snapshot of etcd, or the database of one that is stopped, with whose keys, leases and accounts a new cluster
 *   begins. Read by the first node at its first start, and never again.
 * - `etcdAutoCompactionMode`, `etcdAutoCompactionRetention`: how much history of coordination's keys is kept, as with etcd's options.
 * - `etcdQuotaBackendBytes`: the size of those keys, with values and history, beyond which the node raises etcd's alarm `NOSPACE`.
 * - `etcdListen`, `etcdMetricsListen`: URLs with commas, at which only etcd's clients, or only their monitors, are served. `etcdName` and
 *   `etcdAdvertise` are what etcd's member list shows of the node.
 * - `etcdCertFile`, `etcdKeyFile`, `etcdTrustedCaFile`, `etcdClientCertAuth`: the TLS of those URLs, as etcd's options of these names.
 * - `etcdPeer…`: the peer certificate of an etcd member, which takes the place of `certs`, and who else counts as a node.
 * - `etcdVersion`: the version of etcd that the node reports, by which clients decide what they use.
 * - `etcdProgressIntervalMs`: how often an idle watch of etcd's clients is told the revision, if it asked for that.
 * - `renewal`: whether a node gives up a damaged store, or a damaged member of the scheduler, and gets the data anew from its cluster.
 * - `versionLifetimeMs`: how long old versions of transactional keys are kept, for snapshots of the past; ten seconds at least.
 * - `tickIntervalMs`, `electionTicks`, `heartbeatTicks`, `logGc…`, `region…Bytes`, `splitCheckIntervalMs`,
 *   `snapshotGcIntervalMs`, `hibernateAfterMs`, `…HeartbeatIntervalMs`, `diskStallMs`, `scrubBytesPerSecond`, `consistencyCheck…`: as in the
 *   raftstore's configuration.
 * - `grownRegionBytes`: the size up to which a region grows that can move nowhere; 4 GiB, or 0 if `region…Bytes` are not the defaults.
 * - `shutdownTimeoutMs`: how long a shutdown may spend on handing leadership to other stores.
 */
export type StorageNodeConfig = Omit<ResolvedNodeConfig, Defaulted> & Partial<Pick<ResolvedNodeConfig, Defaulted>>;

type ResolvedNodeConfig = Readonly<z.infer<typeof storageNodeSchema>>;

/** Options that a program may omit even when it writes the configuration out in full. */
type Defaulted =
  | 'renewal'
  | 'diskStallMs'
  | 'scrubBytesPerSecond'
  | 'snapshotGcIntervalMs'
  | 'versionLifetimeMs'
  | 'consistencyCheckIntervalMs'
  | 'consistencyCheckBytesPerSecond'
  | 'consistencyChecksPerSecond';

/** One node on this machine, with its scheduler inside, reachable from this machine only. */
export const defaultStorageNodeConfig: ResolvedNodeConfig = Object.freeze({
  dataDir: './data',
  listen: '127.0.0.1:7410',
  http: '127.0.0.1:7411',
  insecure: false,
  schedulerListen: '127.0.0.1:7400',
  maxPeerCount: 3,
  coordination: 'on',
  renewal: 'on',
  versionLifetimeMs: 600_000,
  logLevel: 'info',
  logFormat: 'auto',
  tickIntervalMs: 100,
  electionTicks: 10,
  heartbeatTicks: 2,
  logGcIntervalMs: 10_000,
  logGcThreshold: 50,
  logGcMaxEntries: 128_000,
  regionMaxBytes: 144 * 1024 * 1024,
  regionSplitBytes: 96 * 1024 * 1024,
  splitCheckIntervalMs: 10_000,
  snapshotGcIntervalMs: 10_000,
  // A new store gets its first replica within this time of joining.
  regionHeartbeatIntervalMs: 3_000,
  // Ten reports: what the scheduler wants of a region that was woken for it is done before it sleeps again.
  hibernateAfterMs: 30_000,
  idleRegionHeartbeatIntervalMs: 60_000,
  storeHeartbeatIntervalMs: 3_000,
  diskStallMs: 1_000,
  scrubBytesPerSecond: defaultScrubBytesPerSecond,
  consistencyCheckIntervalMs: 6 * 3_600_000,
  consistencyCheckBytesPerSecond: 8 * 1024 * 1024,
  consistencyChecksPerSecond: 2,
  shutdownTimeoutMs: 5_000,
});

/** Ports that the system chooses and short intervals. The data directory must be given. */
export const testStorageNodeConfig: StorageNodeConfig = Object.freeze({
  ...defaultStorageNodeConfig,
  listen: '127.0.0.1:0',
  http: '127.0.0.1:0',
  schedulerListen: '127.0.0.1:0',
  logLevel: 'warn',
  tickIntervalMs: 20,
  logGcIntervalMs: 100,
  regionHeartbeatIntervalMs: 100,
  storeHeartbeatIntervalMs: 200,
  // The disk of a machine that runs many tests stalls for seconds.
  diskStallMs: 10_000,
  shutdownTimeoutMs: 2_000,
});

/** A node's configuration that cannot be used, with everything that is wrong with it. */
export class StorageNodeConfigError extends OptionsConfigError {
  override readonly name = 'StorageNodeConfigError';
}

/**
 * Completes a configuration with the defaults and freezes it.
 *
 * @throws {StorageNodeConfigError} with every violation at once.
 */
export function resolveStorageNodeConfig(partial: Readonly<Record<string, unknown>> = {}): StorageNodeConfig {
  const given: Readonly<Record<string, unknown>> = { ...defaultStorageNodeConfig, ...partial };
  const parsed = storageNodeSchema.strict().safeParse(given);
  const violations = schemaViolations(parsed.error, given);
  if (parsed.success) violations.push(...contradictions(parsed.data));
  if (violations.length > 0 || !parsed.success) throw new StorageNodeConfigError(violations);
  return Object.freeze(parsed.data);
}

/** Finds options that are valid alone but contradict each other. */
function contradictions(config: StorageNodeConfig): OptionViolation[] {
  const violations: OptionViolation[] = [];
  const refuse = (option: keyof StorageNodeConfig, reason: string): void => {
    violations.push({ option, value: config[option], reason });
  };
  if (config.electionTicks <= config.heartbeatTicks) {
    refuse('electionTicks', `must be more than heartbeatTicks, which is ${config.heartbeatTicks}`);
  }
  if (config.logGcMaxEntries < config.logGcThreshold) {
    refuse('logGcMaxEntries', `must be at least logGcThreshold, which is ${config.logGcThreshold}`);
  }
  if (config.regionSplitBytes > config.regionMaxBytes) {
    refuse('regionSplitBytes', `must not exceed regionMaxBytes, which is ${config.regionMaxBytes}`);
  }
  const { grownRegionBytes = 0 } = config;
  if (grownRegionBytes > 0 && grownRegionBytes < 2 * config.regionMaxBytes) {
    refuse('grownRegionBytes', `must be 0, or at least twice regionMaxBytes, which is ${config.regionMaxBytes}`);
  }
  if (retentionOf(config) === undefined) {
    const isByRevision = config.etcdAutoCompactionMode === 'revision';
    const expected = isByRevision ? 'a number of revisions' : 'a duration such as 30m, or a number of hours';
    refuse('etcdAutoCompactionRetention', `expected ${expected}`);
  }
  if (config.advertise === undefined && isWildcard(config.listen)) {
    refuse('advertise', `is needed when listen is ${config.listen}: other stores cannot dial that`);
  }
  if (config.scheduler !== undefined && config.join !== undefined) {
    refuse(
      'join',
      'is for a cluster whose nodes run its scheduler; scheduler names another (--scheduler or FLOTILLA_SCHEDULER)',
    );
  }
  if (config.scheduler !== undefined) {
    // The default says nothing, so that a printed configuration is one that can be read.
    for (const option of ['schedulerListen', 'maxPeerCount'] as const) {
      if (config[option] !== defaultStorageNodeConfig[option]) {
        refuse(option, 'belongs to the scheduler inside the node; scheduler names another');
      }
    }
  }
  const listeners = (
    [
      'listen',
      'http',
      ...(config.scheduler === undefined && config.join === undefined ? ['schedulerListen'] : []),
    ] as const
  ).map((option) => [option as 'listen' | 'http' | 'schedulerListen', config[option as 'listen']] as const);
  const reachable = { program: 'flotilla-node', listeners: Object.fromEntries(listeners), advertise: config.advertise };
  if (!hasPeerFiles(config)) violations.push(...protectionViolations(config, reachable));
  violations.push(...etcdClientViolations(config), ...etcdPeerViolations(config), ...tlsLimitViolations(config));
  for (const [position, [option, where]] of listeners.entries()) {
    const taken = listeners.slice(0, position).find(([, other]) => other === where && portOf(where) !== 0);
    if (taken !== undefined) refuse(option, `is the same address as ${taken[0]}`);
  }
  return violations;
}
