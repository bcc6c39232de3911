// A region keeps a few records about itself at its start, where no version of a key can lie. Each has the region's version in it, as
// 8 bytes, big-endian. The record holds for that version alone: after a split or a merge, other leaders have written to its range.
//
// If a region's start is no whole transactional key, a split may make the key of one of its records the start of a new region. So an
// outdated record may be of another kind, and its reader has to expect any content.
import { DamageError, type StoredFamily } from '@flotilla/engine';
import { compareKeys, endsAfter, isForTransactions } from '@flotilla/region';
import { transactionKeyStart } from '@flotilla/txn-format';
import type { RecordChange, RegionView } from '../region-storage.ts';

/** A region's range in one version. */
export type RegionRange = Pick<RegionView, 'startKey' | 'endKey' | 'version'>;

/** A region's record without the version. An outdated one is for another version, or names none. */
export type FoundRecord =
  | { readonly state: 'current' | 'outdated'; readonly content: Buffer }
  | { readonly state: 'missing' | 'damaged'; readonly content?: undefined };

interface RegionRecordLayout {
  readonly family: StoredFamily;
  /** Sets the record's key apart from that of the first record in its family. */
  readonly suffix?: Uint8Array;
  /** The number of the content's bytes that come before the version. */
  readonly versionAt: number;
}

const versionBytes = 8;
const justBehind = Buffer.of(0, 0xff);

/** One kind of record at a region's start. */
export class RegionRecord {
  readonly #layout: RegionRecordLayout;

  constructor(layout: RegionRecordLayout) {
    this.#layout = layout;
  }

  /** Damage is no error here, so that the leader can learn the content elsewhere and serve the keys that are whole. */
  read(view: RegionView): FoundRecord {
    const { family, versionAt } = this.#layout;
    const key = this.#keyOf(view);
    let stored: Uint8Array | undefined;
    try {
      stored = key && view.get(family, key);
    } catch (error) {
      if (error instanceof DamageError) return { state: 'damaged' };
      throw error;
    }
    if (stored === undefined) return { state: 'missing' };
    const bytes = Buffer.from(stored);
    const versionEnd = versionAt + versionBytes;
    const isCurrent = bytes.length >= versionEnd && bytes.readBigUInt64BE(versionAt) === BigInt(view.version);
    const content = Buffer.concat([bytes.subarray(0, versionAt), bytes.subarray(versionEnd)]);
    return { state: isCurrent ? 'current' : 'outdated', content };
  }

  /** The change that writes the record; `undefined` for a region that ends before the record's key. */
  changeTo(region: RegionRange, content: Uint8Array): RecordChange | undefined {
    const { family, versionAt } = this.#layout;
    const key = this.#keyOf(region);
    if (key === undefined) return undefined;
    const version = Buffer.allocUnsafe(versionBytes);
    version.writeBigUInt64BE(BigInt(region.version));
    return {
      family,
      key,
      value: Buffer.concat([content.subarray(0, versionAt), version, content.subarray(versionAt)]),
    };
  }

  #keyOf(region: RegionRange): Uint8Array | undefined {
    const start = compareKeys(region.startKey, transactionKeyStart) > 0 ? region.startKey : transactionKeyStart;
    // A start that is a text may be a key of TinyKV's raw calls.
    const first = isForTransactions(start) ? start : Buffer.concat([start, justBehind]);
    const { suffix } = this.#layout;
    const key = suffix === undefined ? first : Buffer.concat([first, suffix]);
    return endsAfter(region, key) ? key : undefined;
  }
}
