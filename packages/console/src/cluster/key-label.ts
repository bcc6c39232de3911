import { KeySpace, rawKeyPrefix } from '@flotilla/client';
import {
  collectionOfIndexRange,
  compareKeys,
  groupOfRange,
  isReservedKey,
  type KeyRange,
  lockNameOfFence,
  reservedEnd,
  reservedStart,
  splitEntryKey,
  transactionalKeyPrefix,
} from '@flotilla/region';
import { shownEntryKey, shownKey, userKeyOf, withShownKeys } from '@flotilla/transaction';

const userKeys = new KeySpace(rawKeyPrefix);
const transactionalKeys = new KeySpace(transactionalKeyPrefix);
const maxCharacters = 48;

/** A short, readable label for a range of the cluster: its user keys, or the name of the other data that it holds. */
export function labelOfRange(range: KeyRange): string {
  if (Buffer.from(range.startKey).toString('latin1') === 'm') return 'coordination';
  const group = groupOfRange(range);
  if (group !== undefined) return `machine ${group.name}, group ${group.number}`;
  const parts: string[] = [];
  const users = userKeys.outerRange(range);
  if (transactionalKeys.outerRange(range) !== undefined) {
    const startKey = userKeyOf(range.startKey) ?? noKey;
    const endKey = userKeyOf(range.endKey) ?? noKey;
    const hasAllKeys = users?.startKey.length === 0 && startKey.length + endKey.length === 0;
    if (!hasAllKeys) parts.push(...transactionalParts(startKey, endKey));
  }
  if (users !== undefined)
    parts.unshift(parts.length === 0 ? spanOf(users, labelOfKey, 'all keys') : `raw keys: ${spanOf(users)}`);
  return parts.join('; ') || "the cluster's own records";
}

/** A label of a range without the names and keys of collections, which always come last. */
export function labelWithoutCollections(label: string): string {
  return label.replace(/(^|; )collections: .*$/s, '$1collections');
}

/** A key as text, shortened; bytes that are no text as hexadecimal digits. */
export function labelOfKey(key: Uint8Array): string {
  return shortened(shownKey(key));
}

/** A sentence of the scheduler, with its keys as the labels of ranges have them. */
export function withKeyLabels(sentence: string): string {
  return withShownKeys(sentence, (key) =>
    isReservedKey(key) ? `collections: ${labelOfReservedKey(key)}` : `transactions: ${labelOfKey(key)}`,
  );
}

/** A sentence from `withKeyLabels` up to its first key of a collection. Such a key may hold any text, so its end cannot be told. */
export function sentenceWithoutCollections(sentence: string): string {
  return sentence.replace(/collections: .*$/s, 'hidden');
}

const noKey = new Uint8Array(0);

/** The keys of collections lie among the last transactional keys, and are named apart from the others. */
function transactionalParts(startKey: Uint8Array, endKey: Uint8Array): string[] {
  const [startsInside, endsInside] = [isReservedKey(startKey), isReservedKey(endKey)];
  const parts: string[] = [];
  if (!startsInside) parts.push(`transactions: ${spanOf({ startKey, endKey: endsInside ? noKey : endKey })}`);
  if (compareKeys(startKey, reservedEnd) < 0 && (endKey.length === 0 || compareKeys(endKey, reservedStart) > 0)) {
    const inside = { startKey: startsInside ? startKey : noKey, endKey: endsInside ? endKey : noKey };
    parts.push(`collections: ${spanOf(inside, labelOfReservedKey)}`);
  }
  return parts;
}

/** `NAME/key` for a key of a collection, as the command line has it. */
function labelOfReservedKey(stored: Uint8Array): string {
  const entry = splitEntryKey(stored);
  if (entry !== undefined) return `${labelOfKey(Buffer.from(entry.name))}/${shortened(shownEntryKey(entry.key))}`;
  const indexed = collectionOfIndexRange(stored, stored);
  if (indexed !== undefined) return `the indexes of ${labelOfKey(Buffer.from(indexed))}`;
  const lockName = lockNameOfFence(stored);
  return lockName === undefined ? labelOfKey(stored) : `the fence of ${labelOfKey(lockName)}`;
}

function spanOf({ startKey, endKey }: KeyRange, labelOf = labelOfKey, whole = 'all'): string {
  if (startKey.length === 0 && endKey.length === 0) return whole;
  if (startKey.length === 0) return `up to ${labelOf(endKey)}`;
  return endKey.length === 0 ? `from ${labelOf(startKey)}` : `${labelOf(startKey)} – ${labelOf(endKey)}`;
}

function shortened(text: string): string {
  return text.length > maxCharacters ? `${text.slice(0, maxCharacters - 1)}…` : text;
}
