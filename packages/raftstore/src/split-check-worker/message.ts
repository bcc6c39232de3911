import type { metapb } from '@flotilla/protocol';

/** Measures a region, and finds where it could be split. */
export interface SplitCheckTask {
  readonly regionId: number;
  /** The epoch that the range is of. */
  readonly epoch: metapb.RegionEpoch;
  readonly startKey: Uint8Array;
  readonly endKey: Uint8Array;
  /** `size` looks for keys that make parts of the wanted size, if the region is too large; `middle` for one that halves it. */
  readonly mode: 'size' | 'middle';
  /** Takes the size from the database's tables, without reading the region. The tables are compressed, and lack the latest writes. */
  readonly isEstimate?: boolean | undefined;
  /** The region's size as far as it is known. */
  readonly expectedBytes?: number | undefined;
  /** Set for a region that may grow. No more than the task's `maxBytes` of it are read, and it is only ever halved. */
  readonly growth?: GrowthCheck | undefined;
  /** Bytes of keys and values from which on a region is too large. */
  readonly maxBytes: number;
  /** Bytes that a part should have. */
  readonly splitBytes: number;
  /** The most keys to name. */
  readonly maxSplitKeys: number;
}

/** The sizes, in the database's tables, by which a region that may grow is judged. */
export interface GrowthCheck {
  /** From here on the region is halved. */
  readonly maxBytes: number;
  /** From the last result, if that had it. */
  readonly largeAtBytes: number | undefined;
}

/** The result of a split check. */
export type SplitCheckResult =
  | {
      readonly type: 'checked';
      readonly regionId: number;
      readonly epoch: metapb.RegionEpoch;
      readonly mode: SplitCheckTask['mode'];
      /** Keys and values, with the records of transactions; of a region with more keys than were asked for, what was read. */
      readonly bytes: number;
      readonly keys: number;
      /** As in `RegionSize`. */
      readonly isRough?: boolean | undefined;
      readonly largeAtBytes?: number | undefined;
      /** User keys in order; empty when the region is to stay whole, or cannot be parted. */
      readonly splitKeys: readonly Uint8Array[];
    }
  | {
      readonly type: 'failed';
      readonly regionId: number;
      readonly mode: SplitCheckTask['mode'];
      /** Stable code of what went wrong, with a message for people. */
      readonly code: string;
      readonly message: string;
    };
