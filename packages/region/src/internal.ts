export { collectionOfEntry } from './collection-key.ts';
export { intersectionOf } from './key-range.ts';
