export { collectionOfEntry, indexOfRow, ownerPrefixLength } from './collection-key.ts';
export { intersectionOf } from './key-range.ts';
