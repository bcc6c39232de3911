import type { kvrpcpb } from '@flotilla/protocol';
import { isReservedKey, isReservedRange, keyText, reservedEnd, reservedStart, successorOf } from '@flotilla/region';
import { clusterKeyOf, laterOf } from '@flotilla/txn-format';
import type { RunRecorder, TombstoneRun, TombstoneRuns } from '../memory/tombstone-runs.ts';
import { KeyWalk, rangeWithin, type WalkedKey, type WalkOptions } from '../records/key-walk.ts';
import type { RecordSnapshot } from '../region-storage.ts';

/** A range of users' keys, and how it is walked. */
export interface LiveWalkOptions
  extends kvrpcpb.ReadRange,
    Pick<WalkOptions, 'version' | 'isReverse' | 'pagePairs' | 'pageBytes' | 'mayBeLocked' | 'walkedVersions'> {
  readonly tombstones: TombstoneRuns | undefined;
  /** The tombstone runs that are skipped are deleted from this timestamp on. */
  readonly deletedAt: bigint;
  readonly recorder?: RunRecorder | undefined;
}

/**
 * Walks the keys of a range as far as the region has them. It jumps over known runs of deleted keys, and reports new ones. It jumps over
 * the keys of collections too, unless the range lies within them.
 */
export class LiveWalk {
  readonly #options: LiveWalkOptions;
  readonly #hidesReserved: boolean;
  readonly #run: OpenRun;
  readonly #keys: KeyWalk;
  #last: Uint8Array | undefined;

  constructor(snapshot: RecordSnapshot, options: LiveWalkOptions) {
    const { endKey, isReverse, mayBeLocked, pageBytes, pagePairs, startKey, recorder, version, walkedVersions } =
      options;
    this.#options = options;
    this.#hidesReserved = !isReservedRange(startKey, endKey);
    this.#run = new OpenRun(keyText(isReverse ? endKey : startKey), isReverse, recorder);
    const from = isReverse ? startKey : (this.#skip(keyText(startKey)) ?? startKey);
    const to = isReverse ? this.#endBeforeRun(endKey) : endKey;
    const { end, start } = rangeWithin(snapshot, from, to);
    // The keys that were deleted since a run was found follow it, until they are enough for a run of their own.
    const deletedKeys = from === startKey && to === endKey ? 0 : (recorder?.minKeys ?? 0);
    const jump = (key: Uint8Array) => this.#jump(key);
    this.#keys = new KeyWalk(snapshot, {
      start,
      end,
      isReverse,
      pageBytes,
      pagePairs: pagePairs + deletedKeys,
      version,
      jump,
      mayBeLocked,
      walkedVersions,
    });
  }

  /** As `KeyWalk.take`. */
  take(): WalkedKey | undefined {
    const found = this.#keys.take();
    if (found === undefined) return undefined;
    const { key, lock, newestCommit, picked } = found;
    const { version } = this.#options;
    const isSettled = lock === undefined && newestCommit !== undefined && newestCommit <= version;
    this.#last = key;
    if (picked?.write.kind !== 'put' && isSettled) this.#run.add(key, newestCommit);
    else this.#run.endAt(key);
    return found;
  }

  get needsLoad(): boolean {
    return this.#keys.needsLoad;
  }

  /** As `KeyWalk.load`. */
  load(wantedKeys?: number): Promise<void> | undefined {
    return this.#keys.load(wantedKeys);
  }

  /** Reports the run of deleted keys in which the walk stands. */
  end(): void {
    if (this.#last !== undefined) this.#run.end(edgeBefore(this.#last, !this.#options.isReverse), '');
  }

  /** The end from which a reverse walk begins. A run may reach back to the empty key, which as an end would stand for the end of all keys. */
  #endBeforeRun(endKey: Uint8Array): Uint8Array {
    const far = endKey.length > 0 ? this.#skip(keyText(endKey)) : undefined;
    return far?.length === 0 ? successorOf(far) : (far ?? endKey);
  }

  #jump(key: Uint8Array): Uint8Array | undefined {
    const { tombstones, isReverse } = this.#options;
    if (this.#hidesReserved && isReservedKey(key)) {
      const far = isReverse ? reservedStart : reservedEnd;
      this.#run.forget(keyText(far));
      return clusterKeyOf(far);
    }
    const far = tombstones === undefined || tombstones.isEmpty ? undefined : this.#skip(edgeBefore(key, isReverse));
    return far && clusterKeyOf(far);
  }

  /** The far end of the known run of deleted keys that begins at `edge`, if there is one. */
  #skip(edge: string): Uint8Array | undefined {
    const { tombstones, deletedAt, isReverse } = this.#options;
    const far = tombstones?.skip(edge, deletedAt, isReverse) ?? edge;
    if (far === edge) return undefined;
    this.#run.end(edge, far, true);
    return Buffer.from(far, 'latin1');
  }
}

/** The bound of a range at which a walk stands when the key comes next. */
function edgeBefore(key: Uint8Array, isReverse: boolean): string {
  return isReverse ? `${keyText(key)}\0` : keyText(key);
}

/** The deleted keys that a walk has passed since the last key that it could not skip. */
class OpenRun {
  readonly #isReverse: boolean;
  readonly #recorder: RunRecorder | undefined;
  readonly #minKeys: number;
  /** Where the run begins: a bound, or the last live key. */
  #edge: string | Uint8Array;
  #keys = 0;
  #since = 0n;

  constructor(edge: string, isReverse: boolean, recorder: RunRecorder | undefined) {
    this.#edge = edge;
    this.#isReverse = isReverse;
    this.#recorder = recorder;
    this.#minKeys = recorder?.minKeys ?? Number.POSITIVE_INFINITY;
  }

  add(key: Uint8Array, commit: bigint): void {
    // A reverse walk from the end of all keys has no bound to begin with.
    if (this.#isReverse && this.#edge === '') this.#edge = edgeBefore(key, true);
    this.#keys += 1;
    this.#since = laterOf(this.#since, commit);
  }

  endAt(live: Uint8Array): void {
    if (this.#keys >= this.#minKeys) this.end(edgeBefore(live, this.#isReverse), '');
    this.forget(live);
  }

  /** Reports the run up to `edge`, and begins the next at `next`. Even an empty run counts if it leads to a known one. */
  end(edge: string, next: string, leadsOn = false): void {
    if (this.#keys >= (leadsOn ? 0 : this.#minKeys) && !(this.#isReverse && this.#edge === '')) {
      const near = typeof this.#edge === 'string' ? this.#edge : edgeBefore(this.#edge, !this.#isReverse);
      const [from, to] = this.#isReverse ? [edge, near] : [near, edge];
      for (const run of withoutReserved({ from, to, since: this.#since, keys: this.#keys })) this.#recorder?.add(run);
    }
    this.forget(next);
  }

  forget(next: string | Uint8Array): void {
    this.#edge = next;
    this.#keys = 0;
    this.#since = 0n;
  }
}

/** The first key of collections, as `keyText`. */
export const reservedFrom: string = keyText(reservedStart);
/** The first key after those of collections, as `keyText`. */
export const reservedTo: string = keyText(reservedEnd);

/** A run of other keys says nothing about the keys of collections between its bounds. */
function withoutReserved(run: TombstoneRun): TombstoneRun[] {
  const { from, to } = run;
  if (to <= reservedFrom || from >= reservedTo || (from >= reservedFrom && to <= reservedTo)) return [run];
  return [
    { ...run, to: reservedFrom },
    { ...run, from: reservedTo },
  ];
}
