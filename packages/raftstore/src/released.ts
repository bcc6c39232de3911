// The old forms that programs still import from this package. See `test/compat/README.md`.

/** The flags of a store whose directory has the latest format. @deprecated Use `versionFieldsOf` of `@flotilla/scheduler-client`. */
export const storeFeatures = { hasCollections: true, hasIndexes: true, hasHistoryFamily: true } as const;
