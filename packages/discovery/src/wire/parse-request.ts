import { type InstanceId, type InstanceStatus, instanceStatus, type StatusOverride } from '../instance.ts';
import type {
  DiscoveryRequest,
  FetchRequest,
  Origin,
  PollRequest,
  RegisterRequest,
  SetRequest,
  WriteRequest,
} from './discovery-request.ts';
import { type Metadata, parseMetadata } from './metadata.ts';
import { ParameterError, Parameters } from './parameters.ts';

/** A request as it came over the wire. */
export interface WireRequest {
  readonly method: string;
  /** The path after `/discovery/`. */
  readonly name: string;
  /** The query string, without its question mark. */
  readonly query: string;
  readonly body: string;
  /** The sender's address, which distinguishes pollers that give no name. */
  readonly remote: string;
}

/** The longest silence that a node may tell of; longer ones count the same. */
const longestIdleMs = 86_400_000;

const writes: Readonly<Record<string, (parameters: Parameters) => WriteRequest>> = {
  register: parseRegister,
  renew: (parameters) => ({
    type: 'renew',
    ...idOf(parameters),
    ...originOf(parameters),
    dirtyTimestamp: parameters.integer('dirty_timestamp'),
    idleMs: idleOf(parameters),
  }),
  cancel: (parameters) => ({
    type: 'cancel',
    ...idOf(parameters),
    ...originOf(parameters),
    region: parameters.text('region'),
    cancelledAt: parameters.integer('latest_timestamp'),
  }),
  set: parseSet,
  override: (parameters) => {
    const status = parameters.text('status');
    return {
      type: 'override',
      ...idOf(parameters),
      ...originOf(parameters),
      status: status === '' || status === '0' ? undefined : statusOf(status),
    };
  },
};

const reads: Readonly<Record<string, (parameters: Parameters, remote: string) => DiscoveryRequest>> = {
  fetch: (parameters) => parseFetch(parameters, [parameters.required('appid')], true),
  fetchs: (parameters) => parseFetch(parameters, appidsOf(parameters), false),
  'fetch/all': () => ({ type: 'fetchAll' }),
  nodes: () => ({ type: 'nodes' }),
  poll: (parameters, remote) => parsePoll(parameters, [parameters.required('appid')], remote, true),
  polls: (parameters, remote) => parsePoll(parameters, appidsOf(parameters), remote, false),
};

/**
 * Parses the subscription of an event stream, which has the parameters of `polls`.
 *
 * @throws {ParameterError} when a parameter is missing or malformed.
 */
export function parseSubscription(query: string, remote: string): PollRequest {
  const parameters = new Parameters('', query);
  return parsePoll(parameters, appidsOf(parameters), remote, false);
}

/** The method that a name takes; undefined when there is no such name. */
export function methodOf(name: string): 'GET' | 'POST' | undefined {
  if (Object.hasOwn(writes, name) || name === 'batch') return 'POST';
  return Object.hasOwn(reads, name) ? 'GET' : undefined;
}

/**
 * Reads a request whose name and method fit.
 *
 * @throws {ParameterError} when a parameter is missing or malformed.
 */
export function parseRequest({ name, query, body, remote }: WireRequest): DiscoveryRequest {
  if (name === 'batch') return { type: 'batch', requests: body.split('\n').map(parseBatchLine) };
  const parameters = new Parameters(body, query);
  return writes[name]?.(parameters) ?? (reads[name] as (typeof reads)[string])(parameters, remote);
}

/** A line of a batch is the name of a request, a question mark and its parameters. */
function parseBatchLine(line: string): WriteRequest {
  const end = line.indexOf('?');
  const name = line.slice(0, end);
  if (!Object.hasOwn(writes, name)) throw new ParameterError('a line of a batch names no request');
  return (writes[name] as (typeof writes)[string])(new Parameters(line.slice(end + 1), ''));
}

function parseRegister(parameters: Parameters): RegisterRequest {
  const id = idOf(parameters);
  const origin = originOf(parameters);
  const status = statusOf(parameters.required('status'));
  const addrs = parameters
    .list('addrs')
    .flatMap((text) => text.split(','))
    .filter((text) => text !== '');
  if (addrs.length === 0) throw new ParameterError('addrs is missing');
  // The sender's own timestamp has no effect here, but what is malformed is refused all the same.
  parameters.integer('latest_timestamp');
  const metadata = parameters.text('metadata');
  return {
    type: 'register',
    ...id,
    ...origin,
    region: parameters.text('region'),
    addrs,
    version: parameters.text('version'),
    // Nodes of the original send this for an instance without metadata.
    metadata: metadata === 'null' && origin.isFromZone ? {} : parseMetadata(metadata),
    status,
    dirtyTimestamp: parameters.integer('dirty_timestamp'),
    regTimestamp: parameters.integer('reg_timestamp'),
    upTimestamp: parameters.integer('up_timestamp'),
    idleMs: idleOf(parameters),
    override: overrideOf(parameters, status),
  };
}

/** Parses the status override that a peer sends with an instance. */
function overrideOf(parameters: Parameters, status: InstanceStatus): StatusOverride | undefined {
  const setAt = parameters.integer('override_timestamp');
  if (setAt <= 0n) return undefined;
  const given = parameters.text('override_status');
  const own = parameters.text('own_status');
  return {
    status: given === '' ? undefined : statusOf(given),
    setAt,
    ownStatus: own === '' ? status : statusOf(own),
  };
}

function parseSet(parameters: Parameters): SetRequest {
  const zone = parameters.required('zone');
  const env = parameters.required('env');
  const appid = parameters.required('appid');
  const hostnames = parameters.list('hostname');
  if (hostnames.length === 0) throw new ParameterError('hostname is missing');
  const statuses = parameters.list('status').map(statusOf);
  const metadata = parameters.list('metadata').map(parseMetadata);
  for (const [name, { length }] of Object.entries({ status: statuses, metadata } satisfies Record<string, unknown[]>)) {
    if (length > 0 && length !== hostnames.length) {
      throw new ParameterError(`hostname has ${hostnames.length} values, but ${name} has ${length}`);
    }
  }
  const changes = hostnames.map((hostname, index) => ({
    hostname,
    status: statuses[index],
    metadata: metadata[index] as Metadata | undefined,
  }));
  return {
    type: 'set',
    region: parameters.text('region'),
    env,
    appid,
    zone,
    changes,
    ...originOf(parameters),
    setAt: parameters.integer('set_timestamp'),
  };
}

function parseFetch(parameters: Parameters, appids: readonly string[], isSingle: boolean): FetchRequest {
  const env = parameters.required('env');
  parameters.required('status');
  const statuses = parameters.integer('status');
  if (statuses <= 0n) throw new ParameterError('status is a set of bits: 1 ready, 2 waiting, 3 both');
  return {
    type: 'fetch',
    env,
    appids,
    statuses: Number(statuses & 3n),
    zone: parameters.text('zone'),
    isSingle,
  };
}

function parsePoll(parameters: Parameters, appids: readonly string[], remote: string, isSingle: boolean): PollRequest {
  const env = parameters.required('env');
  const known = parameters.integers('latest_timestamp');
  if (known.length > 0 && known.length !== appids.length) {
    throw new ParameterError(`appid has ${appids.length} values, but latest_timestamp has ${known.length}`);
  }
  return {
    type: 'poll',
    env,
    apps: appids.map((appid, index) => ({ appid, known: known[index] ?? 0n })),
    zone: parameters.text('zone'),
    poller: parameters.text('hostname') || remote,
    takesDeltas: parameters.flag('delta'),
    isSingle,
  };
}

function appidsOf(parameters: Parameters): string[] {
  const appids = parameters.list('appid');
  if (appids.length === 0) throw new ParameterError('appid is missing');
  return appids;
}

function idOf(parameters: Parameters): InstanceId {
  return {
    env: parameters.required('env'),
    appid: parameters.required('appid'),
    zone: parameters.required('zone'),
    hostname: parameters.required('hostname'),
  };
}

function originOf(parameters: Parameters): Origin {
  const isReplica = parameters.flag('replication');
  return { isReplica, isFromZone: isReplica || parameters.flag('from_zone') };
}

function idleOf(parameters: Parameters): number {
  const idleMs = Number(parameters.integer('idle_ms'));
  return Math.min(Math.max(0, idleMs), longestIdleMs);
}

function statusOf(text: string): InstanceStatus {
  const status = /^0*([12])$/.exec(text)?.[1];
  if (status === undefined) throw new ParameterError(`status is neither 1 nor 2: ${JSON.stringify(text.slice(0, 60))}`);
  return status === '1' ? instanceStatus.ready : instanceStatus.waiting;
}
