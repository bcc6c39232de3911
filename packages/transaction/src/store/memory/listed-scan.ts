// Answers a scan of a collection from `KeyLists`: each listed key is read as a get would read it, mostly from the leader's memory.
import { kvrpcpb } from '@flotilla/protocol';
import { isReservedRange, keyText } from '@flotilla/region';
import { bytesOfPair } from '../key-error.ts';
import { readKey } from '../read.ts';
import type { RegionSteps } from '../region-steps.ts';
import type { RegionView } from '../region-storage.ts';
import type { ScanHelp } from '../scan.ts';
import { type KeyList, positionIn } from './key-lists.ts';

/** Such a scan holds up the store's thread, and so stops after this many reads of the database, or bytes. */
const maxDatabaseReads = 384;
const maxBytes = 1024 * 1024;
/** A list is forgotten when a scan has met more deleted keys than this, and more deleted keys than live ones. */
const maxDeletedKeys = 16;
const noBytes = new Uint8Array(0);

/** Whether a scan may make and use lists. */
export function isListable({ endKey, limit, mayStop, reverse, startKey }: kvrpcpb.WholeScanRequest): boolean {
  return mayStop && !reverse && limit > 0 && isReservedRange(startKey, endKey);
}

/** Reads as far as the lists reach; `undefined` if they do not bring the scan forward. A quorum must have confirmed the view's leader. */
export function scanListed(
  request: kvrpcpb.WholeScanRequest,
  steps: RegionSteps,
  view: RegionView,
  isExpired: ScanHelp['isExpired'],
): kvrpcpb.WholeScanResponse | undefined {
  const { keysOnly, limit, passLocks, version } = request;
  const { create } = kvrpcpb.ScanResponse;
  const pairs: kvrpcpb.KvPair[] = [];
  let [passed, deleted, reads, bytes] = [0, 0, 0, 0];
  let resumeKey: Uint8Array | undefined;
  const get: RegionView['get'] = (family, key) => {
    reads += 1;
    return view.get(family, key);
  };
  const scope = steps.scopeOf({ ...view, get });
  /** Returns whether the scan may go on. */
  const read = (name: string, list: KeyList): boolean => {
    const key = Buffer.from(name, 'latin1');
    const found = readKey({ key, version, passLocks }, scope, name);
    if (found === undefined) return false;
    const { commitTs, error, notFound, startTs, value } = found;
    if (notFound) deleted += 1;
    else if (!isExpired(key, value)) {
      pairs.push(kvrpcpb.KvPair.create({ error, key, value: keysOnly ? noBytes : value, commitTs, startTs }));
    }
    resumeKey = key;
    passed += 1;
    bytes += bytesOfPair({ error, key, value });
    if (deleted > maxDeletedKeys && deleted > pairs.length) steps.caches.lists.forget(list);
    return (
      pairs.length < limit && passed < steps.limits.keysPerListedScan && reads < maxDatabaseReads && bytes < maxBytes
    );
  };
  const leader = steps.knowledge.memory(view);
  const isWhole = passLists(request, (name) => steps.caches.lists.find(leader, name, version), read);
  return isWhole || pairs.length === limit ? create({ pairs }) : resumeKey && create({ pairs, resumeKey });
}

/** Visits the listed keys of a range, until `visit` returns false or no list follows. Returns whether the range's end was reached. */
function passLists(
  { endKey, startKey }: kvrpcpb.ReadRange,
  listAt: (name: string) => KeyList | undefined,
  visit: (name: string, list: KeyList) => boolean,
): boolean {
  const end = keyText(endKey);
  for (let from = keyText(startKey); from < end; ) {
    const list = listAt(from);
    if (list === undefined) return false;
    const behind = Math.min(positionIn(list, list.to), positionIn(list, end));
    for (let at = positionIn(list, from); at < behind; at += 1)
      if (!visit(list.names[at] as string, list)) return false;
    from = list.to;
  }
  return true;
}

/** The list of the keys that a scan of the database has passed on its way to `response`. */
export function listOf(
  request: kvrpcpb.WholeScanRequest,
  response: kvrpcpb.WholeScanResponse,
  names: string[],
): KeyList {
  const { isCut, pairs, resumeKey } = response;
  const isFull = isCut || pairs.length >= request.limit;
  const last = isFull ? (pairs.at(-1) as kvrpcpb.KvPair).key : resumeKey;
  const to = last.length === 0 ? keyText(request.endKey) : `${keyText(last)}\0`;
  return { from: keyText(request.startKey), to, since: request.version, names };
}
