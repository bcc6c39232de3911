import { type Instance, type InstanceStatus, instanceStatus, type StatusOverride } from '../instance.ts';

/** An answer of a node as it was read; timestamps in `data` are texts still. */
export interface ReadAnswer {
  readonly code: number;
  readonly message: string;
  readonly data: unknown;
  readonly error: unknown;
}

/**
 * Timestamps are the only numbers beyond JavaScript's exact range. A quotation mark within a text has a backslash before it, so that
 * only names of members match.
 */
const timestamps = /_timestamp"\s*:\s*(-?\d+)/g;

/** Parses an answer; undefined when the text is malformed. */
export function readAnswer(text: string): ReadAnswer | undefined {
  let parsed: unknown;
  try {
    parsed = JSON.parse(text.replace(timestamps, '_timestamp":"$1"'));
  } catch {
    return undefined;
  }
  if (!isObject(parsed) || typeof parsed['code'] !== 'number') return undefined;
  return {
    code: parsed['code'],
    message: String(parsed['message'] ?? ''),
    data: parsed['data'],
    error: parsed['error'],
  };
}

/** All instances of an answer to `fetch/all`; malformed entries are left out. */
export function instancesOfAll(data: unknown): Instance[] {
  if (!isObject(data)) return [];
  return Object.values(data).flatMap((list) =>
    (Array.isArray(list) ? list : []).flatMap((each) => instanceOf(each) ?? []),
  );
}

/** Parses an instance of an answer; undefined when a field of its identity is missing. */
export function instanceOf(value: unknown): Instance | undefined {
  if (!isObject(value)) return undefined;
  const { env, appid, zone, hostname, region, version, status } = value;
  if (!isName(env) || !isName(appid) || !isName(zone) || !isName(hostname)) return undefined;
  const addrs = Array.isArray(value['addrs']) ? value['addrs'].filter((each) => typeof each === 'string') : [];
  const metadata = isObject(value['metadata']) ? value['metadata'] : {};
  return {
    env,
    appid,
    zone,
    hostname,
    region: typeof region === 'string' ? region : '',
    addrs,
    version: typeof version === 'string' ? version : '',
    metadata: Object.fromEntries(Object.entries(metadata).map(([name, text]) => [name, String(text ?? '')])),
    status: statusOf(status),
    override: overrideOf(value['override']),
    regTimestamp: timestampOf(value['reg_timestamp']),
    upTimestamp: timestampOf(value['up_timestamp']),
    renewTimestamp: timestampOf(value['renew_timestamp']),
    dirtyTimestamp: timestampOf(value['dirty_timestamp']),
    latestTimestamp: timestampOf(value['latest_timestamp']),
  };
}

function statusOf(value: unknown): InstanceStatus {
  return value === instanceStatus.waiting ? instanceStatus.waiting : instanceStatus.ready;
}

function overrideOf(value: unknown): StatusOverride | undefined {
  if (!isObject(value)) return undefined;
  const { status } = value;
  return {
    status: status === 0 ? undefined : statusOf(status),
    setAt: timestampOf(value['set_timestamp']),
    ownStatus: statusOf(value['own_status']),
  };
}

/** A timestamp of an answer; 0 when there is none. */
export function timestampOf(value: unknown): bigint {
  return typeof value === 'string' && /^-?\d{1,20}$/.test(value) ? BigInt(value) : 0n;
}

/** Whether a value of JSON is an object, and no list. */
export function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function isName(value: unknown): value is string {
  return typeof value === 'string' && value !== '';
}
