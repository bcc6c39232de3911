import {
  collectionOfIndexRange,
  collectionPrefix,
  entriesPrefix,
  isReservedRange,
  lockNameOfFence,
  prefixEnd,
  reservedStart,
  splitEntryKey,
  transactionalKeyPrefix,
} from '@flotilla/region';
import { type Demand, type KeySpan, spanOfKey, spanOfRange } from '@flotilla/security';

type Area = 'raw' | 'transactions';
/** A demand that tells whether it comes from the catalog or the rows of an index, so that a refusal can say so. */
type ExplainedDemand = Demand & { readonly isForIndex?: boolean };

/** The prefix of users' raw keys in the cluster, and the letter after it. */
const rawLetter = 'r'.charCodeAt(0);
const transactionLetter = transactionalKeyPrefix.charCodeAt(0);
const coordinationLetter = 'm'.charCodeAt(0);
const noKey = new Uint8Array(0);
/** A forged key may have a name of any length, and a refusal travels in a header. */
const maxShownName = 200;
const admin: readonly Demand[] = [{ type: 'admin' }];

/** The permissions needed to read keys. */
export function readsKeys(area: Area, keys: readonly Uint8Array[]): readonly Demand[] {
  return demandsOf(area, 'read', keys);
}

/** The permissions needed to write keys. */
export function writesKeys(area: Area, keys: readonly Uint8Array[]): readonly Demand[] {
  return demandsOf(area, 'write', keys);
}

/** The permissions needed to read a range; an empty end is open. */
export function readsRange(area: Area, start: Uint8Array, end: Uint8Array): readonly Demand[] {
  return demandOf(area, 'read', spanOfRange(start, end));
}

/** The permissions needed to write every key of a range. */
export function writesRange(area: Area, start: Uint8Array, end: Uint8Array): readonly Demand[] {
  return demandOf(area, 'write', spanOfRange(start, end));
}

/** The permission needed to see a cluster key, such as a region boundary; `undefined` for a key that no user has chosen. */
export function seesKey(key: Uint8Array): Demand | undefined {
  if (Buffer.compare(key.subarray(1, 1 + reservedStart.length), reservedStart) === 0 && key[0] === transactionLetter) {
    return { type: 'keys', area: 'collections', access: 'read', start: entriesPrefix, end: prefixEnd(entriesPrefix) };
  }
  if (key[0] === transactionLetter && key.length > 1) {
    return { type: 'keys', area: 'transactions', access: 'read', start: noKey, end: undefined };
  }
  if (key.length < 2 || key[0] === coordinationLetter) return undefined;
  return demandOf('raw', 'read', spanOfKey(key))[0];
}

/** What a refusal adds about the collection that the user has asked for, as `flotilla role grant` names it. Empty for other demands. */
export function collectionNoteOf(demand: ExplainedDemand): string {
  const name = demand.type === 'keys' && demand.area === 'collections' ? splitEntryKey(demand.start)?.name : undefined;
  if (name === undefined) return '';
  const note = `; the keys belong to the collection ${JSON.stringify(name.slice(0, maxShownName))}`;
  if (demand.isForIndex !== true) return note;
  return `${note} and its indexes: a lookup needs read on the whole collection, and a write needs read and write on all of it`;
}

function demandsOf(area: Area, access: 'read' | 'write', keys: readonly Uint8Array[]): readonly Demand[] {
  // A call that names no key is not free to all.
  if (keys.length === 0) return [{ type: 'area', area }];
  if (keys.length === 1) return demandOf(area, access, spanOfKey(keys[0] as Uint8Array));
  return keys.flatMap((key) => demandOf(area, access, spanOfKey(key)));
}

function demandOf(area: Area, access: 'read' | 'write', span: KeySpan): readonly Demand[] {
  if (area === 'transactions' && span.end !== undefined && isReservedRange(span.start, span.end)) {
    return [reservedDemandOf(access, span)];
  }
  const granted = area === 'raw' ? ownSpanOf(span) : span;
  return granted === undefined ? admin : [{ type: 'keys', area, access, ...granted }];
}

/**
 * Collections are granted apart from other transactional keys. An index tells of every entry, so it belongs to those who have the whole
 * collection. A lock's fence belongs to those who may take the lock.
 */
function reservedDemandOf(access: 'read' | 'write', span: KeySpan): ExplainedDemand {
  const indexed = collectionOfIndexRange(span.start, span.end ?? noKey);
  if (indexed !== undefined) {
    const start = collectionPrefix(indexed);
    return { type: 'keys', area: 'collections', access, start, end: prefixEnd(start), isForIndex: true };
  }
  const lockName = lockNameOfFence(span.start);
  if (lockName === undefined || Buffer.compare(span.end ?? noKey, spanOfKey(span.start).end ?? noKey) !== 0) {
    return { type: 'keys', area: 'collections', access, ...span };
  }
  const line = Buffer.concat([lockName, Buffer.from('/')]);
  return { type: 'keys', area: 'coordination', access: 'write', start: line, end: prefixEnd(line) };
}

/** Keys of raw calls as their users have them; `undefined` for a span that goes beyond these. */
function ownSpanOf({ start, end }: KeySpan): KeySpan | undefined {
  if (start[0] !== rawLetter || end === undefined) return undefined;
  if (end[0] === rawLetter) return { start: start.subarray(1), end: end.subarray(1) };
  const isWhole = end.length === 1 && end[0] === rawLetter + 1;
  return isWhole ? { start: start.subarray(1), end: undefined } : undefined;
}
