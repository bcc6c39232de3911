// The `RegionRecord` in which a region keeps its longest tombstone runs:
//
//   version of the region (8), and for each run: since (8), keys (8), length (2) and bytes of `from`, length (2) and bytes of `to`

import { dataRange, type Engine, userKey } from '@flotilla/engine';
import { isVersionKey, transactionKeyEnd, transactionKeyStart } from '@flotilla/txn-format';
import type { Latches } from '../latches.ts';
import type { TransactionLimits } from '../limits.ts';
import type { RecordChanges } from '../records/record-changes.ts';
import { type RegionRange, RegionRecord } from '../records/region-record.ts';
import type { RecordChange, RegionView } from '../region-storage.ts';
import type { TombstoneRun } from './tombstone-runs.ts';

/** A run with a longer bound is not saved, so that the record stays small. */
const maxBoundBytes = 512;

const record = new RegionRecord({ family: 'history', versionAt: 0 });

/**
 * The tombstone runs that outlast a leader. A write that gives a key within one of them a value carries the corrected record in the same command,
 * and so does each further one until such a write is known to be applied. A record holds for one version of the region: after a split
 * others write to its keys.
 */
export class SavedTombstoneRuns {
  /** Invariant: in key order, without overlaps; the region's record has these runs unless there is an unconfirmed one. */
  runs: readonly TombstoneRun[] = [];
  /** Where the region had deleted keys before its last split or merge; `undefined` if its record is for its present range. */
  readonly formerRuns: readonly TombstoneRun[] | undefined = [];
  readonly #region: RegionRange;
  readonly #latches: Latches;
  /** Whether the record could not be read. Other replicas may have it whole, so the next write empties it. */
  #isDamaged: boolean;
  readonly #limits: TransactionLimits;
  /** The record as it should be, while the region's data may have another. */
  #unconfirmed: RecordChange | undefined;

  constructor(view: RegionView, latches: Latches, limits: TransactionLimits) {
    this.#region = { startKey: view.startKey, endKey: view.endKey, version: view.version };
    this.#latches = latches;
    this.#limits = limits;
    const { content, state } = record.read(view);
    this.#isDamaged = state === 'damaged';
    if (state === 'outdated' && areRuns(content)) this.formerRuns = decodeRuns(content);
    if (state !== 'current') return;
    this.formerRuns = undefined;
    this.runs = decodeRuns(content);
    this.#remove(latches.names());
  }

  /** Adds the change that saves the longest of `runs`, unless those are saved already. */
  replace(runs: readonly TombstoneRun[], changes: RecordChanges): void {
    const { minKeysPerSavedRange, savedDeadRanges } = this.#limits;
    const longest = runs
      .filter(({ from, keys, to }) => keys >= minKeysPerSavedRange && Math.max(from.length, to.length) <= maxBoundBytes)
      .sort((left, right) => right.keys - left.keys)
      .slice(0, savedDeadRanges)
      .sort((left, right) => (left.from < right.from ? -1 : 1));
    if (encodeRuns(longest).equals(encodeRuns(this.runs))) return;
    this.#set(longest);
    // The leader's memory hears of a write only when that has ended.
    this.cut(this.#latches.names(), changes);
  }

  /** Notes keys that may get a value or a lock by `changes`, and adds the record to those where that is needed. */
  cut(names: readonly string[], changes: RecordChanges): void {
    if (this.#isDamaged) this.#set([]);
    if (this.runs.length > 0) this.#remove(names);
    if (this.#unconfirmed !== undefined) changes.list.push(this.#unconfirmed);
  }

  /** Adds the change that empties the record, unless the record is known to be empty. */
  clear(changes: RecordChanges): void {
    if (this.runs.length > 0) this.#set([]);
    this.cut([], changes);
  }

  /** As `clear`, but also for the record of a former range. The bounds of runs may be keys that were erased. */
  purge(changes: RecordChanges): void {
    if (this.formerRuns?.length) this.#set([]);
    this.clear(changes);
  }

  noteApplied({ list }: RecordChanges): void {
    if (this.#unconfirmed !== undefined && list.includes(this.#unconfirmed)) this.#unconfirmed = undefined;
  }

  #remove(names: readonly string[]): void {
    let { runs } = this;
    for (const name of names) {
      const at = runs.findIndex(({ from, to }) => from <= name && name < to);
      const run = runs[at];
      if (run === undefined) continue;
      const parts = [
        { ...run, to: name },
        { ...run, from: `${name}\0` },
      ];
      const kept = name.length < maxBoundBytes ? parts.filter(({ from, to }) => from < to) : [];
      runs = runs.toSpliced(at, 1, ...kept.slice(0, runs.length < this.#limits.savedDeadRanges ? 2 : 1));
    }
    if (runs !== this.runs) this.#set(runs);
  }

  #set(runs: readonly TombstoneRun[]): void {
    this.runs = runs;
    this.#isDamaged = false;
    this.#unconfirmed = record.changeTo(this.#region, encodeRuns(runs));
  }
}

/** The runs that a region's data hold for its present range. */
export function savedRunsOf(view: RegionView): readonly TombstoneRun[] {
  const { content, state } = record.read(view);
  return state === 'current' ? decodeRuns(content) : [];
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

function encodeRuns(runs: readonly TombstoneRun[]): Buffer {
  const bytes = Buffer.allocUnsafe(runs.reduce((sum, { from, to }) => sum + 20 + from.length + to.length, 0));
  let at = 0;
  for (const { from, keys, since, to } of runs) {
    at = bytes.writeDoubleBE(keys, bytes.writeBigUInt64BE(since, at));
    for (const bound of [from, to]) {
      at = bytes.writeUInt16BE(bound.length, at);
      at += bytes.write(bound, at, 'latin1');
    }
  }
  return bytes;
}

/** Whether the bytes have the form of `encodeRuns`. */
function areRuns(bytes: Buffer): boolean {
  const behindBound = (at: number) => (at + 2 > bytes.length ? Infinity : at + 2 + bytes.readUInt16BE(at));
  let at = 0;
  while (at < bytes.length) at = behindBound(behindBound(at + 16));
  return at === bytes.length;
}

function decodeRuns(bytes: Buffer): TombstoneRun[] {
  const runs: TombstoneRun[] = [];
  let at = 0;
  const nextBound = (): string => {
    const from = at + 2;
    at = from + bytes.readUInt16BE(at);
    return bytes.toString('latin1', from, at);
  };
  while (at < bytes.length) {
    const since = bytes.readBigUInt64BE(at);
    const keys = bytes.readDoubleBE(at + 8);
    at += 16;
    runs.push({ since, keys, from: nextBound(), to: nextBound() });
  }
  return runs;
}
