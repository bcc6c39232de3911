/** Whether a store writes the present layout. A node always does, and a test may begin with the former one. Once allowed, it stays so. */
export interface ClusterFeatures {
  allows(feature: 'historyFamily'): boolean;
  /** Finds out whether the feature is allowed by now. Never rejects. Returns `undefined` if there is nothing to wait for. */
  refresh(feature: 'historyFamily'): Promise<void> | undefined;
}

/** `true` where every reader of the records knows the family `history`; otherwise a function that asks whether that is so by now. */
export type HistoryFamilySource = boolean | (() => Promise<boolean>);

/** The features that follow from a store's option `hasHistoryFamily`. */
export function featuresOf(source: HistoryFamilySource): ClusterFeatures {
  let isAllowed = source === true;
  const ask = async (isAllowedNow: () => Promise<boolean>): Promise<void> => {
    // The next refresh asks again after a failure.
    if (await isAllowedNow().catch(() => false)) isAllowed = true;
  };
  return {
    allows: () => isAllowed,
    refresh: () => (isAllowed || typeof source === 'boolean' ? undefined : ask(source)),
  };
}
