/** What a store of this version serves. It tells the scheduler, so that a cluster of mixed versions uses only what every store knows. */
export const storeFeatures = { hasCollections: true, hasIndexes: true, hasHistoryFamily: true } as const;
