import { compareKeys, keyText } from '@flotilla/region';
import { type DeadVersion, deletionsOf } from '../records/garbage.ts';
import { KeyVersions } from '../records/key-versions.ts';
import type { RecordChanges } from '../records/record-changes.ts';
import { decodeWrite } from '../records/write-record.ts';
import type { RecordChange, RegionView } from '../region-storage.ts';
import { distinctKeys } from '../request-scope.ts';
import type { TransactionCounts } from '../transaction-stats.ts';
import { type CollectedRegion, CollectionRefused } from './collected-region.ts';

/** A key whose newest commit up to some time goes: a deletion, or a commit that only locked the key. Or a key without any such commit. */
export interface KeyCut {
  readonly key: Uint8Array;
  readonly upTo: bigint;
  /** The commit of the put that stays; 0 for none. */
  readonly kept: bigint;
  /** The oldest commit after `upTo`; 0 if there was none when the key was looked at. Needed only with `kept`. */
  readonly oldestLater: bigint;
  /** The versions that go in the command which corrects the head. */
  readonly versions: readonly DeadVersion[];
  /** Deletes the records through which readers reach the kept put until then. */
  readonly afterwards: readonly RecordChange[];
}

/** A step has each latched key in up to six records, and has to fit into a raft entry. */
const maxLatchedBytes = 512 * 1024;

/** Gathers what a collection removes, and writes it in an order in which the collection may end after any command. */
export class Removal {
  /** The keys with garbage since the last flush. */
  keys = 0;
  readonly #region: CollectedRegion;
  readonly #counts: TransactionCounts;
  readonly #deletions: RecordChange[] = [];
  readonly #cuts: KeyCut[] = [];
  readonly #promotions: { readonly key: Uint8Array; readonly isConversion: boolean }[] = [];
  #latchedBytes = 0;
  #mayPromote = true;

  constructor(region: CollectedRegion, counts: TransactionCounts) {
    this.#region = region;
    this.#counts = counts;
  }

  get isFull(): boolean {
    const { collectedKeysPerStep, collectedRecordsPerWrite } = this.#region.steps.limits;
    const latched = Math.max(this.#cuts.length, this.#promotions.length);
    if (this.#latchedBytes >= maxLatchedBytes) return true;
    return latched >= collectedKeysPerStep || this.#deletions.length >= collectedRecordsPerWrite;
  }

  /** Deletes a version that no reader from the safe point on reaches. That needs no latch, and the link to the version stays. */
  delete(clusterKey: Uint8Array, version: DeadVersion): void {
    this.#deletions.push(...deletionsOf(clusterKey, version));
  }

  cut(cut: KeyCut): void {
    this.#cuts.push(cut);
    this.#latchedBytes += cut.key.length;
  }

  /** Moves a key's newest version into its head. */
  promote(key: Uint8Array, isConversion: boolean): void {
    if (!this.#mayPromote) return;
    this.#promotions.push({ key, isConversion });
    this.#latchedBytes += key.length;
  }

  /** The cuts come after the deletions: if a deletion's record went before the puts that it hides, the key would come back. */
  async flush(): Promise<void> {
    this.#latchedBytes = 0;
    await this.#write(this.#deletions.splice(0));
    const cuts = this.#cuts.splice(0);
    if (cuts.length > 0) {
      await this.#applyCuts(cuts);
      await this.#write(cuts.flatMap(({ afterwards }) => afterwards));
    }
    this.#counts.add('collectedKeys', this.keys);
    this.keys = 0;
    if (this.#promotions.length > 0) await this.#promote();
  }

  async #applyCuts(cuts: readonly KeyCut[]): Promise<void> {
    const { context, steps } = this.#region;
    const keys = distinctKeys(cuts.map(({ key }) => key).sort(compareKeys));
    using heads = steps.readHeads(context);
    await heads.read(keys);
    await this.#region.change(keys, (changes, view, scope) => {
      const { isCurrent } = heads;
      for (const cut of cuts) {
        const name = keyText(cut.key);
        const versions = new KeyVersions(cut.key, name, view, isCurrent ? heads.get(name) : undefined);
        const isLocked = () => scope.mayBeLocked(name) && view.get('lock', versions.clusterKey) !== undefined;
        applyCut(cut, versions, isLocked, changes);
      }
    });
  }

  async #write(deletions: readonly RecordChange[]): Promise<void> {
    const { collectedRecordsPerWrite: most } = this.#region.steps.limits;
    for (let from = 0; from < deletions.length; from += most)
      await this.#region.change([], ({ list }) => list.push(...deletions.slice(from, from + most)));
  }

  async #promote(): Promise<void> {
    const promotions = this.#promotions.splice(0);
    const keys = promotions.map(({ key }) => key);
    const promote = (changes: RecordChanges, view: RegionView): void => {
      for (const key of keys) new KeyVersions(key, keyText(key), view).promote(changes);
    };
    try {
      await this.#region.change(keys, promote, true);
      this.#counts.add('convertedKeys', promotions.filter(({ isConversion }) => isConversion).length);
    } catch (error) {
      if (!(error instanceof CollectionRefused)) throw error;
      // A full disk refuses this, and needs the collection to go on.
      this.#mayPromote = false;
    }
  }
}

/** The key is latched, but it may have been committed to since it was looked at; older records never change. */
function applyCut(cut: KeyCut, versions: KeyVersions, isLocked: () => boolean, changes: RecordChanges): void {
  const { kept, upTo } = cut;
  const { clusterKey } = versions;
  const { commit, rollback } = versions.newest;
  const inHead = versions.form === 'full' ? commit : undefined;
  for (const version of cut.versions) {
    if (version.at === inHead) versions.dropNewest();
    else changes.list.push(...deletionsOf(clusterKey, version));
  }
  if (commit > upTo) {
    // A link may lead nowhere, unless readers need it to reach the kept put.
    if (kept > 0n) versions.relink(changes, cut.oldestLater || oldestAfter(upTo, versions), kept);
    return;
  }
  const next = { commit: kept, rollback: kept > 0n || rollback > upTo ? rollback : 0n };
  if (kept === 0n && next.rollback === 0n && !isLocked()) versions.deleteHead(changes);
  else if (kept !== commit || next.rollback !== rollback) versions.setNewest(changes, next);
}

/** The first commit after a time, among those that came after the key was looked at. */
function oldestAfter(upTo: bigint, versions: KeyVersions): bigint {
  let oldest = 0n;
  for (let { commit } = versions.newest; commit > upTo;) {
    oldest = commit;
    const record = versions.recordAt(commit);
    commit = record === undefined ? 0n : decodeWrite(record).previous;
  }
  return oldest;
}
