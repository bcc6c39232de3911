export { firstCollectionProcess } from './collection-history.ts';
export { CollectionWorkload } from './collection-workload.ts';
export { judgeCollection } from './judge-collection.ts';
