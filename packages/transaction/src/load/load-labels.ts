// The spaces and keys of stores' accounts as readable text. None has a character that a terminal would interpret.
import type { flotillapb } from '@flotilla/protocol';
import { collectionOfCatalog, splitEntryKey } from '@flotilla/region';
import {
  queueCollectionPrefix,
  shownEntryKey,
  shownKey,
  shownRowKey,
  shownTransactionalKey,
} from '@flotilla/txn-format';
import type { SpaceView } from './load-view.ts';
import { rawLetter } from './readable-load.ts';

/** Gives the name of an index, if that is known. */
export type IndexNames = (space: flotillapb.LoadSpace) => string | undefined;

const mostKeyCharacters = 200;
const plainLabels = new Map([
  ['raw', 'raw keys'],
  ['transactional', 'transactional keys'],
  ['other', 'others'],
  ['hidden', 'not readable for you'],
]);

const shown = (text: string): string => shownKey(Buffer.from(text));

/** A space as the view has it. */
export function viewOfSpace(space: flotillapb.LoadSpace, indexNames: IndexNames): SpaceView {
  const { collection, indexId, kind } = space;
  if (collection === '') return { kind, name: '', label: `(${plainLabels.get(kind) ?? shown(kind)})` };
  if (collection.startsWith(queueCollectionPrefix)) {
    const name = collection.slice(queueCollectionPrefix.length);
    return { kind: 'queue', name, label: `${shown(name)} (queue)` };
  }
  if (kind !== 'index') return { kind, name: collection, label: shown(collection) };
  const index = indexNames(space) ?? indexId;
  return { kind, name: collection, index, label: `${shown(collection)} (index ${shown(index)})` };
}

/** A key within its space, as `flotilla scan` shows it. A long one is cut off. */
export function textOfKey({ isCut, key, space }: flotillapb.LoadKey): string {
  const characters = [...wholeTextOf(isCut ? withoutLastCharacter(key) : key, space)];
  const isWhole = !isCut && characters.length <= mostKeyCharacters;
  return `${characters.slice(0, mostKeyCharacters).join('')}${isWhole ? '' : '…'}`;
}

function wholeTextOf(key: Uint8Array, space: flotillapb.LoadSpace | undefined): string {
  if (space?.kind === 'raw') return shownKey(key[0] === rawLetter ? key.subarray(1) : key);
  if (space?.kind === 'etcd' || space?.kind === 'coordination') return shownKey(key);
  if (space === undefined || space.collection === '') return shownTransactionalKey(key);
  if (space.kind === 'index') return shownRowKey(key, space.collection);
  const entry = splitEntryKey(key);
  if (entry !== undefined) return shownEntryKey(entry.key);
  return collectionOfCatalog(key) === undefined ? '(progress of a rewrite)' : '(list of indexes)';
}

/** A text that was cut within a character would be shown as bytes. */
function withoutLastCharacter(key: Uint8Array): Uint8Array {
  let end = key.length - 1;
  while (end > key.length - 4 && ((key[end] ?? 0) & 0xc0) === 0x80) end -= 1;
  return key.subarray(0, end);
}
