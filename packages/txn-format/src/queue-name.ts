/** Begins the name of each queue's collection. */
export const queueCollectionPrefix = 'queue:';
