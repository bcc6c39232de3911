export { collectionOfEntry, indexOfRow } from './collection-key.ts';
export { intersectionOf } from './key-range.ts';
