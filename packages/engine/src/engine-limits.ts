/** The sizes of an engine's cache and pages. No answer depends on them; the simulation draws them tiny or turns them off. */
export const defaultEngineLimits = {
  /** Bytes of the `ValueCache`: a power of two from 128 on, or 0 for no cache. */
  valueCacheBytes: 16 * 1024 * 1024,
  /** Pairs that a scan reads from LevelDB in one call: a page of 1,024 keys, and the record that shows where the last key ends. */
  pairsPerSlice: 1_025,
  /** A scan seeks past a key with about this many recent puts, instead of stepping over their values; `Infinity` turns that off. */
  overwritesPerSeek: 1_024,
  /** The values that are read for open snapshots at once, so that a large write does not hold up the thread. */
  valuesKeptAtOnce: 2_048,
  /** A pending batch is bisected and not hashed if its keys ascend in stretches of this many on average. */
  keysPerSortedPage: 200,
  /** Deletes that `deleteRange` puts into one batch. */
  deletesPerBatch: 4_096,
};

/** The sizes of an engine's cache and pages; `defaultEngineLimits` describes each. */
export type EngineLimits = Readonly<Omit<typeof defaultEngineLimits, 'keysPerSortedPage' | 'overwritesPerSeek'>> & {
  readonly keysPerSortedPage?: number;
  readonly overwritesPerSeek?: number;
};
