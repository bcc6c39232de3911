import { KeySpace, rawKeyPrefix } from '@flotilla/client';
import { groupOfRange, type KeyRange, transactionalKeyPrefix } from '@flotilla/region';
import { shownKey, shownTransactionalKey, userKeyOf, withShownKeys } from '@flotilla/transaction';
import { shortened } from './text-width.ts';

/** Formats a region's range as shortened user keys, or names the other data that the range holds. */
export function keyRangeText(range: KeyRange): string {
  const group = groupOfRange(range);
  if (group !== undefined)
    return `(machine ${shortened(shownKey(Buffer.from(group.name)), boundWidth)}, group ${group.number})`;
  const users = userKeys.outerRange(range);
  const transactional = transactionalRangeText(range);
  if (users === undefined) return isCoordination(range) ? '(coordination)' : (transactional ?? '(unused)');
  const { startKey, endKey } = users;
  const text =
    startKey.length === 0 && endKey.length === 0 ? 'all' : `${keyText(startKey) || '-∞'} – ${keyText(endKey) || '∞'}`;
  return transactional === undefined || transactional === 'txn all' ? text : `${text}, ${transactional}`;
}

/** One key of the cluster as its user wrote it, or as `NAME/key` in a collection. */
export function clusterKeyText(key: Uint8Array): string {
  const transactional = userKeyOf(key);
  if (transactional !== undefined) return boundText(transactional, wholeKeyWidth);
  return keyText(key[0] === rawKeyPrefix.charCodeAt(0) ? key.subarray(1) : key, wholeKeyWidth);
}

/** A description or an explanation of the scheduler, with its keys as users wrote them. */
export function withUserKeys(sentence: string): string {
  return withShownKeys(sentence, (key) => `txn ${boundText(key, wholeKeyWidth)}`);
}

/** The keys of transactions in a range; `undefined` when it holds none. */
function transactionalRangeText(range: KeyRange): string | undefined {
  const inside = transactionalKeys.outerRange(range);
  if (inside === undefined) return undefined;
  const start = userKeyOf(range.startKey) ?? noKey;
  const end = userKeyOf(range.endKey) ?? noKey;
  return start.length === 0 && end.length === 0
    ? 'txn all'
    : `txn ${boundText(start) || '-∞'} – ${boundText(end) || '∞'}`;
}

/** A transactional key, or `NAME/key` for one that lies in a collection. */
function boundText(key: Uint8Array, width = boundWidth): string {
  return shortened(shownTransactionalKey(key), width);
}

const transactionalKeys = new KeySpace(transactionalKeyPrefix);
/** The columns of a region's bound in a table, and of a key in a sentence. */
const boundWidth = 28;
const wholeKeyWidth = 80;
const noKey = new Uint8Array(0);

/** Users' keys, as the cluster has them. */
export const userKeys: KeySpace = new KeySpace(rawKeyPrefix);

/** Keys that begin with `m` are those of the coordination machine, and have a region of their own. */
function isCoordination({ startKey }: KeyRange): boolean {
  return Buffer.from(startKey).toString() === 'm';
}

function keyText(key: Uint8Array, width = boundWidth): string {
  return shortened(shownKey(key), width);
}
