import {
  type CoordinationBackend,
  candidatePrefix,
  type KeyValue,
  leaseGrantTimeMs,
  prefixRange,
} from '@flotilla/coordination';
import type { Coordination, LineView, PlaceView } from '../api/coordination.ts';

const prefixes = [
  ['/locks/', 'lock'],
  ['/elections/', 'election'],
  ['/semaphores/', 'semaphore'],
] as const;

/** Keys that are read of each kind. */
const mostPlaces = 2_000;
/** A place's key: the line's name, `r` when it is shared, and the lease in hexadecimal digits. */
const placePattern = /^(.+)\/(r?)([0-9a-f]+)$/;
const longestOwner = 200;

/** Reads the holders and waiters of all locks, elections and semaphores under Flotilla's default prefixes. */
export async function readLines(
  backend: CoordinationBackend,
  nowMs: number,
): Promise<Pick<Coordination, 'hasMorePlaces' | 'lines'>> {
  const found = await Promise.all(
    prefixes.map(async ([prefix, kind]) => {
      const sort = { by: 'createRevision', order: 'ascending' } as const;
      const { count, kvs } = await backend.range({ ...prefixRange(Buffer.from(prefix)), limit: mostPlaces, sort });
      const programs = kind === 'election' && kvs.length > 0 ? await readPrograms(backend) : undefined;
      return { lines: linesOf(kvs, prefix.length, kind, nowMs, programs), hasMore: count > kvs.length };
    }),
  );
  return { lines: found.flatMap(({ lines }) => lines), hasMorePlaces: found.some(({ hasMore }) => hasMore) };
}

/** The names of the candidates' programs, by their leases. */
async function readPrograms(backend: CoordinationBackend): Promise<Map<bigint, string>> {
  const { kvs } = await backend.range({ ...prefixRange(Buffer.from(candidatePrefix)), limit: mostPlaces });
  return new Map(kvs.map(({ leaseId, value }) => [leaseId, nameOf(value)]));
}

function nameOf(value: Uint8Array): string {
  const text = Buffer.from(value).toString();
  return text.length > longestOwner ? `${text.slice(0, longestOwner)}…` : text;
}

interface Place extends PlaceView {
  readonly hasPermit: boolean;
}

function linesOf(
  kvs: readonly KeyValue[],
  prefixLength: number,
  kind: LineView['kind'],
  nowMs: number,
  programs: ReadonlyMap<bigint, string> | undefined,
): LineView[] {
  const places = new Map<string, Place[]>();
  for (const kv of kvs) {
    const [, path = '', shared] = placePattern.exec(Buffer.from(kv.key).toString().slice(prefixLength)) ?? [];
    if (path === '' || kv.leaseId === 0n) continue;
    const name = kind === 'semaphore' ? path.replace(/\/(queue|permits)$/, '') : path;
    const place = {
      owner: nameOf(kv.value),
      program: programs?.get(kv.leaseId),
      isShared: shared === 'r',
      token: String(kv.createRevision),
      sinceMs: leaseGrantTimeMs(kv.leaseId, nowMs) ?? null,
      hasPermit: path.endsWith('/permits'),
    };
    places.set(name, [...(places.get(name) ?? []), place]);
  }
  return [...places]
    .sort(([one], [other]) => (one < other ? -1 : 1))
    .map(([name, line]) => ({ name, kind, ...partedLine(line, kind) }));
}

/** Splits a queue into holders and waiters: the first entry holds, and so do all shared entries ahead of the first exclusive one. */
function partedLine(line: readonly Place[], kind: LineView['kind']): Pick<LineView, 'holders' | 'waiting'> {
  const view = ({ hasPermit: _, ...place }: Place): PlaceView => place;
  if (kind === 'semaphore') {
    return {
      holders: line.filter(({ hasPermit }) => hasPermit).map(view),
      waiting: line.filter(({ hasPermit }) => !hasPermit).map(view),
    };
  }
  const firstAlone = line.findIndex(({ isShared }) => !isShared);
  const held = firstAlone === -1 ? line.length : Math.max(1, firstAlone);
  return { holders: line.slice(0, held).map(view), waiting: line.slice(held).map(view) };
}
