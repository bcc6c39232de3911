import { prefixEnd } from '@flotilla/region';
import { type Demand, type KeyArea, spanOfKey, spanOfRange } from '@flotilla/security';

/** The parts of a request that decide which permissions it needs. */
export interface AskedRequest {
  readonly method: string;
  /** The path of the route that handles the request. */
  readonly path: string;
  readonly query: unknown;
  readonly body: unknown;
}

const monitor: Demand = { type: 'monitor' };
const noKey = new Uint8Array(0);
const seesAll = (area: KeyArea): Demand => ({ type: 'keys', area, access: 'read', start: noKey, end: undefined });

/** The topics that show the bounds of regions, which are users' keys. */
const regionTopics = /^(regions|heat|decisions|region:\d+)$/;

/** The permissions that a request needs where senders are authenticated. */
export function demandsOf({ body, method, path, query }: AskedRequest): readonly Demand[] {
  const topic = /^\/api\/([^/]+)$/.exec(path)?.[1] ?? '';
  const asked = query as Readonly<Record<string, unknown>>;
  if (method !== 'GET' && method !== 'HEAD') return demandsOfChange(path, body);
  if (path.startsWith('/api/config/')) return [seesAll('coordination')];
  if (path === '/api/data') return [readsPrefix(bytesOf(asked['prefix']))];
  if (path === '/api/data/value' || path === '/api/data/region') return [usesKey('read', asked['key'])];
  const topics = topic === 'live' ? [asked['topic'] ?? []].flat().map(String) : [decodeURIComponent(topic)];
  return topics.length === 0 ? [monitor] : topics.flatMap(demandsOfTopic);
}

function demandsOfTopic(topic: string): readonly Demand[] {
  if (topic === 'coordination') return [seesAll('coordination')];
  return regionTopics.test(topic) ? [monitor, seesAll('raw'), seesAll('transactions')] : [monitor];
}

function demandsOfChange(path: string, body: unknown): readonly Demand[] {
  if (path === '/api/settings/preview') return [monitor];
  const { key } = (body ?? {}) as { readonly key?: unknown };
  if (path === '/api/data/put' || path === '/api/data/delete') return [usesKey('read', key), usesKey('write', key)];
  return [{ type: 'admin' }];
}

function usesKey(access: 'read' | 'write', key: unknown): Demand {
  return { type: 'keys', area: 'raw', access, ...spanOfKey(bytesOf(key)) };
}

function readsPrefix(prefix: Uint8Array): Demand {
  return { type: 'keys', area: 'raw', access: 'read', ...spanOfRange(prefix, prefixEnd(prefix)) };
}

function bytesOf(base64: unknown): Uint8Array {
  return typeof base64 === 'string' ? Buffer.from(base64, 'base64') : noKey;
}
