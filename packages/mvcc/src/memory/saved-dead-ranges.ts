// A region keeps its longest runs of deleted keys in one record of the history family, under the key that its safe point has in `default`:
//
//   version of the region (8), and for each range: since (8), keys (8), length (2) and bytes of `from`, length (2) and bytes of `to`
import { DamageError, dataRange, type Engine, userKey } from '@flotilla/engine';
import { isVersionKey, transactionKeyEnd, transactionKeyStart } from '@flotilla/txn-format';
import type { Latches } from '../latches.ts';
import type { TransactionLimits } from '../limits.ts';
import type { RecordChanges } from '../records/record-changes.ts';
import { recordKeyOf } from '../records/safe-point-record.ts';
import type { RegionView } from '../region-storage.ts';
import type { DeadRange } from './dead-ranges.ts';

/** A range with a longer bound is not saved, so that the record stays small. */
const maxBoundBytes = 512;

/**
 * The dead ranges that outlast a leader. A write that gives a key within one of them a value carries the corrected record in the same command,
 * and so does each further one until such a write is known to be applied. A record holds for one version of the region: after a split
 * others write to its ranges.
 */
export class SavedDeadRanges {
  /** In key order, without overlaps. */
  ranges: readonly DeadRange[] = [];
  /** Where the region had deleted keys before its last split or merge; `undefined` if its record is for its present range. */
  readonly formerRanges: readonly DeadRange[] | undefined = [];
  readonly #key: Uint8Array | undefined;
  readonly #version: bigint;
  readonly #latches: Latches;
  readonly #gate: { readonly isOpen: boolean };
  /** Whether the record could not be read. Other replicas may have it whole, so the next write empties it. */
  #isDamaged = false;
  readonly #limits: TransactionLimits;
  /** The record as it should be, while the region's data may have another. */
  #unconfirmed: Uint8Array | undefined;

  constructor(view: RegionView, latches: Latches, limits: TransactionLimits, gate: { readonly isOpen: boolean }) {
    this.#gate = gate;
    this.#key = recordKeyOf(view);
    this.#version = BigInt(view.version);
    this.#latches = latches;
    this.#limits = limits;
    try {
      const record = this.#key && view.get('history', this.#key);
      if (record === undefined) return;
      const { ranges, version } = decodeRanges(Buffer.from(record));
      this.formerRanges = version === this.#version ? undefined : ranges;
      if (version !== this.#version) return;
      this.ranges = ranges;
      this.#remove(latches.names());
    } catch (error) {
      if (!(error instanceof DamageError)) throw error;
      this.#isDamaged = true;
    }
  }

  /** Adds the change that saves the longest of `ranges`, unless those are saved already. */
  replace(ranges: readonly DeadRange[], changes: RecordChanges): void {
    const { minKeysPerSavedRange, savedDeadRanges } = this.#limits;
    const longest = ranges
      .filter(({ from, keys, to }) => keys >= minKeysPerSavedRange && Math.max(from.length, to.length) <= maxBoundBytes)
      .sort((left, right) => right.keys - left.keys)
      .slice(0, savedDeadRanges)
      .sort((left, right) => (left.from < right.from ? -1 : 1));
    if (encodeRanges(this.#version, longest).equals(encodeRanges(this.#version, this.ranges))) return;
    this.#set(longest);
    // The leader's memory hears of a write only when that has ended.
    this.cut(this.#latches.names(), changes);
  }

  /** Notes keys that may get a value or a lock by `changes`, and adds the record to those where that is needed. */
  cut(names: readonly string[], changes: RecordChanges): void {
    if (this.#isDamaged && this.#gate.isOpen) this.#set([]);
    if (this.ranges.length > 0) this.#remove(names);
    if (this.#unconfirmed === undefined || this.#key === undefined) return;
    changes.put('history', this.#key, this.#unconfirmed);
    changes.savedDeadRanges = this.#unconfirmed;
  }

  /** Adds the change that empties the record, unless the record is known to be empty. */
  clear(changes: RecordChanges): void {
    if (this.ranges.length > 0) this.#set([]);
    this.cut([], changes);
  }

  noteApplied({ savedDeadRanges }: RecordChanges): void {
    if (savedDeadRanges === this.#unconfirmed) this.#unconfirmed = undefined;
  }

  #remove(names: readonly string[]): void {
    let { ranges } = this;
    for (const name of names) {
      const at = ranges.findIndex(({ from, to }) => from <= name && name < to);
      const range = ranges[at];
      if (range === undefined) continue;
      const parts = [
        { ...range, to: name },
        { ...range, from: `${name}\0` },
      ];
      const kept = name.length < maxBoundBytes ? parts.filter(({ from, to }) => from < to) : [];
      ranges = ranges.toSpliced(at, 1, ...kept.slice(0, ranges.length < this.#limits.savedDeadRanges ? 2 : 1));
    }
    if (ranges !== this.ranges) this.#set(ranges);
  }

  #set(ranges: readonly DeadRange[]): void {
    this.ranges = ranges;
    this.#isDamaged = false;
    this.#unconfirmed = encodeRanges(this.#version, ranges);
  }
}

/**
 * Deletes all regions' records from the database of a store that is not running. That is needed where versions of regions are counted anew,
 * or writes were lost: an outdated record would then pass for the current one, and hide keys from scans.
 */
export async function dropSavedDeadRanges(kvEngine: Engine): Promise<void> {
  const batch = kvEngine.batch();
  for await (const pairs of kvEngine.iterate(dataRange('history', transactionKeyStart, transactionKeyEnd))) {
    for (const { key } of pairs) if (!isVersionKey(userKey('history', key))) batch.delete(key);
  }
  await kvEngine.write(batch, { sync: true });
}

function encodeRanges(version: bigint, ranges: readonly DeadRange[]): Buffer {
  const bytes = Buffer.allocUnsafe(ranges.reduce((sum, { from, to }) => sum + 20 + from.length + to.length, 8));
  let at = bytes.writeBigUInt64BE(version);
  for (const { from, keys, since, to } of ranges) {
    at = bytes.writeDoubleBE(keys, bytes.writeBigUInt64BE(since, at));
    for (const bound of [from, to]) {
      at = bytes.writeUInt16BE(bound.length, at);
      at += bytes.write(bound, at, 'latin1');
    }
  }
  return bytes;
}

function decodeRanges(bytes: Buffer): { readonly version: bigint; readonly ranges: DeadRange[] } {
  const ranges: DeadRange[] = [];
  let at = 8;
  const nextBound = (): string => {
    const from = at + 2;
    at = from + bytes.readUInt16BE(at);
    return bytes.toString('latin1', from, at);
  };
  while (at < bytes.length) {
    const [since, keys] = [bytes.readBigUInt64BE(at), bytes.readDoubleBE(at + 8)];
    at += 16;
    ranges.push({ since, keys, from: nextBound(), to: nextBound() });
  }
  return { version: bytes.readBigUInt64BE(), ranges };
}
