import type { Demand, KeyArea } from '@flotilla/security';
import { changesConfig } from '../coordination/config-permission.ts';
import { readsPrefix, usesKey } from '../data/key-permission.ts';
import { usesQueue } from '../queue/queue-permission.ts';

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

/** The topics that show the bounds of regions, which are users' keys. Bounds in collections are hidden from those who may not read them. */
export const regionTopics = /^(regions|heat|decisions|region:\d+)$/;
/** The routes whose answers hold only what the sender may read. */
const narrowedPaths: readonly string[] = [
  '/api/reach',
  '/api/data/spaces',
  '/api/data/sizes',
  '/api/data/elsewhere',
  '/api/data/indexes',
  '/api/data/kinds',
  '/api/data/tuple',
  '/api/transactions',
];

/** The permissions that a request needs where senders are authenticated. */
export function demandsOf({ body, method, path, query }: AskedRequest): readonly Demand[] {
  const topic = /^\/api\/([^/]+)$/.exec(path)?.[1] ?? '';
  const asked = query as Readonly<Record<string, unknown>>;
  if (method !== 'GET' && method !== 'HEAD') return demandsOfChange(path, body);
  if (path.startsWith('/api/config/')) return [seesAll('coordination')];
  if (path.startsWith('/api/queues/')) return [usesQueue('read', queueOf(asked))];
  if (path === '/api/data' || path === '/api/data/count') {
    // An index leads to any key of its collection.
    return [readsPrefix(collectionOf(asked), asked['index'] === undefined ? bytesOf(asked['prefix']) : noKey)];
  }
  if (path === '/api/regions/search') return demandsOfTopic('regions');
  if (narrowedPaths.includes(path)) return [{ type: 'membership' }];
  if (path === '/api/data/value' || path === '/api/data/region') {
    return [usesKey('read', collectionOf(asked), bytesOf(asked['key']))];
  }
  const topics = topic === 'live' ? [asked['topic'] ?? []].flat().map(String) : [decodeURIComponent(topic)];
  return topics.length === 0 ? [monitor] : topics.flatMap(demandsOfTopic);
}

function demandsOfTopic(topic: string): readonly Demand[] {
  if (topic === 'coordination') return [seesAll('coordination')];
  return regionTopics.test(topic) ? [monitor, seesAll('raw'), seesAll('transactions')] : [monitor];
}

function demandsOfChange(path: string, body: unknown): readonly Demand[] {
  if (path === '/api/settings/preview') return [monitor];
  if (path.startsWith('/api/config/')) return changesConfig(configKeyOf(body));
  const asked = (body ?? {}) as Readonly<Record<string, unknown>>;
  if (path.startsWith('/api/queues/')) return [usesQueue('read', queueOf(asked)), usesQueue('write', queueOf(asked))];
  if (!['/api/data/check', '/api/data/put', '/api/data/delete', '/api/data/field'].includes(path))
    return [{ type: 'admin' }];
  return (['read', 'write'] as const).map((access) => usesKey(access, collectionOf(asked), bytesOf(asked['key'])));
}

/** The routes refuse an `in` that is no text. */
function collectionOf({ in: name }: Readonly<Record<string, unknown>>): string | undefined {
  return typeof name === 'string' ? name : undefined;
}

/** The routes refuse a `queue` that is no text. */
function queueOf({ queue }: Readonly<Record<string, unknown>>): string {
  return typeof queue === 'string' ? queue : '';
}

/** The routes refuse a `key` that is no text. */
function configKeyOf(body: unknown): string {
  const { key } = (body ?? {}) as { readonly key?: unknown };
  return typeof key === 'string' ? key : '';
}

function bytesOf(base64: unknown): Uint8Array {
  return typeof base64 === 'string' ? Buffer.from(base64, 'base64') : noKey;
}
