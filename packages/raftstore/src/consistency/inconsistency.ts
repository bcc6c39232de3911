/** A replica whose data are not those of a majority of its region's voters or, where no hash has a majority, of its leader. */
export interface Inconsistency {
  readonly regionId: number;
  readonly peerId: number;
  /** The log entry up to which both had applied when they were hashed. */
  readonly index: number;
  /** The hash of the majority, or else the leader's. */
  readonly expected: Uint8Array;
  /** The hash of this replica. */
  readonly found: Uint8Array;
}
