/** The first key of a region on this store, with the version at which the store knows that region. */
export interface RegionStart {
  readonly key: Uint8Array;
  readonly version: number;
}
