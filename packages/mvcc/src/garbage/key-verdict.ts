import { type DeadVersion, deletionsOf, type Garbage, irregular } from '../records/garbage.ts';
import type { Head } from '../records/head-record.ts';
import { decodeWrite, isData, valueTimestampOf, type Write } from '../records/write-record.ts';
import type { RecordChange } from '../region-storage.ts';
import type { Removal } from './removal.ts';

/** A version, and where it lay when it was found. */
export interface FoundVersion extends DeadVersion {
  readonly write: Write;
}

/** The version in a write record. */
export function foundVersion(at: bigint, record: Uint8Array, location: DeadVersion['location']): FoundVersion {
  return { at, location, valueAt: valueTimestampOf(record), write: decodeWrite(record) };
}

/** What keys are judged by, and who hears the outcome. */
export interface Judging {
  readonly safePoint: bigint;
  readonly removal: Removal;
  /** Hears of what a later safe point makes garbage. */
  onLater(garbage: Garbage): void;
}

/**
 * Decides which versions of one key go. It takes them one by one, the newest first, and keeps only a few, since a busy key has hundreds of thousands.
 * The newest put or delete up to the safe point hides all older records, and stays if it is a put.
 */
export class KeyVerdict {
  /** The oldest commit after the safe point; 0 for none. */
  oldestLater = 0n;
  /** The link of the oldest commit so far. */
  lastLink = 0n;
  readonly #key: Uint8Array;
  readonly #clusterKey: Uint8Array;
  readonly #head: Head | undefined;
  readonly #judging: Judging;
  #newestLater: FoundVersion | undefined;
  /** The oldest put or delete after the safe point so far. */
  #successor: FoundVersion | undefined;
  /** The entry for a deletion in the head that is not due yet. It has to be the key's last. */
  #lastEntry: Garbage | undefined;
  #picked: FoundVersion | undefined;
  /** The oldest record of kind `lock` that readers pass on their way to the picked version. */
  #passedLock: FoundVersion | undefined;
  readonly #withHead: FoundVersion[] = [];
  readonly #afterwards: RecordChange[] = [];
  #hasGarbage = false;

  constructor(key: Uint8Array, clusterKey: Uint8Array, head: Head | undefined, judging: Judging) {
    this.#key = key;
    this.#clusterKey = clusterKey;
    this.#head = head;
    this.#judging = judging;
    if (head?.write !== undefined) this.take(foundVersion(head.commit, head.write, 'head'));
  }

  /** Whether the way to the put that stays leads through records that go. */
  get needsLink(): boolean {
    return this.#kept !== undefined && this.#passedLock !== undefined;
  }

  take(version: FoundVersion): void {
    const { kind, previous } = version.write;
    if (kind !== 'rollback') this.lastLink = previous;
    if (version.at > this.#judging.safePoint) this.#takeLater(version);
    else if (this.#picked !== undefined || !isData(kind)) this.#takeDead(version);
    else {
      this.#picked = version;
      if (kind === 'put') this.#noteReplaced(version);
      else this.#withHead.push(version);
    }
  }

  /** To be called after the key's last version. */
  end(): void {
    const { onLater, removal, safePoint: upTo } = this.#judging;
    const kept = this.#kept;
    const { oldestLater } = this;
    const versions = this.#withHead;
    // A key that was only locked, without a commit or a rollback, has left its head behind.
    const endsHead = kept === undefined && this.#head !== undefined && this.#head.commit <= upTo;
    if (this.needsLink || endsHead || this.#afterwards.length > 0 || this.#picked?.write.kind === 'delete')
      removal.cut({ key: this.#key, upTo, kept: kept?.at ?? 0n, oldestLater, versions, afterwards: this.#afterwards });
    else for (const version of versions) removal.delete(this.#clusterKey, version);
    if (this.#hasGarbage || versions.length > 0) removal.keys += 1;
    if (this.#lastEntry !== undefined) onLater(this.#lastEntry);
    const newest = this.#newestLater ?? kept;
    if (newest?.write.kind === 'put' && newest.location !== 'head')
      removal.promote(this.#key, newest.location === 'write');
  }

  get #kept(): FoundVersion | undefined {
    return this.#picked?.write.kind === 'put' ? this.#picked : undefined;
  }

  #takeLater(version: FoundVersion): void {
    const { at, location, write } = version;
    if (write.kind === 'delete' && location === 'head') this.#lastEntry = irregular(this.#clusterKey, at);
    else if (write.kind !== 'put') this.#judging.onLater(irregular(this.#clusterKey, at));
    if (write.kind === 'rollback') return;
    this.#newestLater ??= version;
    this.oldestLater = at;
    if (write.kind === 'put') this.#noteReplaced(version);
    if (isData(write.kind)) this.#successor = version;
  }

  #noteReplaced({ at, valueAt }: FoundVersion): void {
    const due = this.#successor?.at;
    if (due === undefined) return;
    const type = due === this.#lastEntry?.due ? 'deleted' : 'replaced';
    const entry: Garbage = { type, clusterKey: this.#clusterKey, due, at, valueAt, previous: 0n };
    if (type === 'deleted') this.#lastEntry = entry;
    else this.#judging.onLater(entry);
  }

  #takeDead(version: FoundVersion): void {
    this.#hasGarbage = true;
    const isPassed =
      version.write.kind === 'lock' && this.#picked === undefined && this.#passedLock?.write.lastData === undefined;
    if (isPassed) this.#passedLock = version;
    // A pass finds a key by its history. So a record stays there for as long as the head may have to go.
    if (this.#kept === undefined && this.#withHead.length < 2) this.#withHead.push(version);
    else if (isPassed) this.#afterwards.push(...deletionsOf(this.#clusterKey, version));
    else this.#judging.removal.delete(this.#clusterKey, version);
  }
}
