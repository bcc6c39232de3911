/** How large a region is, roughly. */
export interface RegionSize {
  readonly bytes: number;
  readonly keys: number;
  /** Set if the region may grow and was not read to its end. Compressed tables may hold many times `bytes`. */
  readonly isRough?: boolean | undefined;
  /** What the region took in the tables when it was found to exceed `regionMaxBytes`. */
  readonly largeAtBytes?: number | undefined;
}

/** An even share of a region that was split. */
export function share(size: RegionSize, parts: number): RegionSize {
  return { bytes: Math.floor(size.bytes / parts), keys: Math.floor(size.keys / parts), isRough: size.isRough };
}
