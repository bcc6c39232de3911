// The shape of a key: whether it is text, bytes or a tuple, and the kinds of a tuple's parts. Programs look up keys of the shapes that they
// write, so they never find a key of another shape.
import { utf8TextOf } from '@flotilla/runtime';
import { tuplePartsOf } from '@flotilla/txn-format';
import { type CollectionSample, keyKindOf } from './collection-kinds.ts';

/** `text`, `bytes`, or the kinds of a tuple's parts, such as `[text, number]`. */
export function shapeOfKey(key: Uint8Array): string {
  const kind = keyKindOf(key);
  if (kind !== 'tuple') return kind;
  const kinds = (tuplePartsOf(key) ?? []).map((part) => {
    return typeof part === 'object' ? 'bytes' : typeof part === 'string' ? 'text' : typeof part;
  });
  return `[${kinds.join(', ')}]`;
}

/** Why a new key has another shape than the keys of a sample; `undefined` if it fits. `misfitOf` judges keys of another kind. */
export function keyMisfitAmong({ entries }: CollectionSample, key: Uint8Array): string | undefined {
  const keys = entries.map((entry) => entry.key);
  if (keys.length === 0) return undefined;
  if (looksLikeTuple(key) && keys.every((one) => keyKindOf(one) === 'text') && !isUsual(keys, looksLikeTuple)) {
    return "the collection's keys are text, and this key would be a text that only looks like a tuple";
  }
  const shapes = keys.filter((one) => keyKindOf(one) === 'tuple').map(shapeOfKey);
  const usual = [...new Set(shapes)].filter((shape) => isUsual(shapes, (one) => one === shape));
  const shape = shapeOfKey(key);
  if (keyKindOf(key) !== 'tuple' || usual.length === 0 || usual.includes(shape)) return undefined;
  return `the collection's keys have the shape ${usual.join(' or ')}, and this key has the shape ${shape}`;
}

/** A stray key tends to sort to an end of its collection, and so into the sample. One such key must not excuse the next. */
function isUsual<Item>(items: readonly Item[], isOfKind: (item: Item) => boolean): boolean {
  const count = items.filter(isOfKind).length;
  return count > 1 || 2 * count >= items.length;
}

function looksLikeTuple(key: Uint8Array): boolean {
  return keyKindOf(key) === 'text' && /^\s*\[.*\]\s*$/s.test(utf8TextOf(key) ?? '');
}
