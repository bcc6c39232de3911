// Makes the records of a backup from a full backup and the changes after it. The changes are read first and backwards, so that the first
// commit that is met of a key is its last. Then the full backup gives the keys that have not changed. So each record is given once, and
// only the changed keys are kept in memory.
//
// The commits behind the last mark are left out. They are of a round that has not ended, in which a new writer may have repeated an older
// commit of a key and not yet the newer one.
//
// The locks of the full backup are dropped: a transaction that has committed since is among the changes, and any other never happened.
//
// The garbage collection removes the rows of a dropped index without a commit. So the rows of an index that the moment's catalog no longer
// names are left out. Where no change has written the catalog, the full backup agrees with it already.
import type { MachineRecordPair } from '@flotilla/coordination/machine';
import { isLockRecord, recordsOfPut } from '@flotilla/mvcc';
import { flotillapb, type raft_serverpb } from '@flotilla/protocol';
import { collectionOfCatalog, indexOfRow, transactionalKeyLength } from '@flotilla/region';
import { clusterKeyOf, decodeCatalog, pooledUserKeyOf, unpackCommits } from '@flotilla/txn-format';
import { archiveRecordKey } from '../archive-record.ts';
import type { Block } from '../format/file-content.ts';
import { isMachineRecord, machineRecordKind, revisionOf } from '../machine-records.ts';
import { DecidedRawKeys } from './decided-raw-keys.ts';
import { KeySet } from './key-set.ts';
import type { RestorePlan } from './restore-plan.ts';

const pageBytes = 1024 * 1024;

/** Takes the blocks of the changes from the last to the first, then the pages of the full backup, and gives the pages of one moment. */
export class MomentRecords {
  readonly #plan: RestorePlan;
  /** The keys of the cluster that the changes have decided, without versions. */
  readonly #decided = new KeySet();
  readonly #decidedRaw = new DecidedRawKeys();
  /** For each collection whose catalog the changes have decided, the ids of the indexes that may have rows. */
  readonly #indexIds = new Map<string, ReadonlySet<string>>();
  readonly #open = new Map<string, { pairs: raft_serverpb.KeyValue[]; bytes: number }>();
  #full: flotillapb.CutPage[] = [];
  /** Coordination and raw keys have no timestamps. Their changes count if they stand before a mark that counts. */
  #coordination: 'tooLate' | 'changes' | 'inDump' | 'replaced' = 'tooLate';
  #hasAccounts = false;
  #hasMetMark = false;

  constructor(plan: RestorePlan) {
    this.#plan = plan;
  }

  takeBlock(block: Block): void {
    const { lastMark, manifest } = this.#plan;
    this.#hasMetMark ||= block.type === 'mark';
    if (!this.#hasMetMark) return;
    if (block.type === 'commits') this.#takeCommits(block.packed);
    else if (this.#coordination === 'tooLate') {
      if (block.type === 'mark' && block.mark.timestamp <= lastMark.timestamp) this.#coordination = 'changes';
    } else if (block.type === 'raw') this.#takeRawChanges(block.raw);
    else if (block.type === 'records') this.#takeMachineRecords(block.records);
    else if (block.type === 'accounts' && !this.#hasAccounts && block.revision > manifest.accountsRevision) {
      this.#hasAccounts = true;
      for (const { key, value } of block.records) this.add('default', key, value);
    } else if (block.type === 'dumpEnd' && this.#coordination === 'changes' && block.revision > manifest.revision) {
      this.#coordination = 'inDump';
    } else if (block.type === 'dumpStart' && this.#coordination === 'inDump') this.#coordination = 'replaced';
  }

  /** What is left of a page of the full backup. */
  filter(page: flotillapb.CutPage): flotillapb.CutPage {
    return { ...page, pairs: page.pairs.filter(({ key }) => this.#keeps(page.cf, key)) };
  }

  readonly add = (family: string, key: Uint8Array, value: Uint8Array): void => {
    const page = this.#open.getOrInsertComputed(family, () => ({ pairs: [], bytes: 0 }));
    page.pairs.push({ key, value });
    page.bytes += key.length + value.length;
    if (page.bytes >= pageBytes) this.#close(family);
  };

  /** The pages that the blocks have filled since the last call; with `isLast`, all that are left. */
  takePages(isLast: boolean): flotillapb.CutPage[] {
    if (isLast) for (const family of [...this.#open.keys()]) this.#close(family);
    const pages = this.#full;
    this.#full = [];
    return pages;
  }

  #close(cf: string): void {
    this.#full.push(flotillapb.CutPage.create({ cf, pairs: this.#open.get(cf)?.pairs ?? [] }));
    this.#open.delete(cf);
  }

  #takeCommits(packed: Uint8Array): void {
    const { manifest, upTo } = this.#plan;
    for (const one of unpackCommits(packed).reverse()) {
      if (one.commit > upTo || one.commit <= manifest.base.timestamp) continue;
      const clusterKey = clusterKeyOf(one.key);
      if (!this.#decided.add(clusterKey) || one.value === undefined || this.#isRemovedRow(one.key)) continue;
      this.#noteCatalog(one.key, one.value);
      // A view would keep its whole file in memory for as long as its page is open.
      recordsOfPut(
        clusterKey,
        { ...one, value: one.value.length > 1_024 ? Buffer.from(one.value) : one.value },
        this.add,
      );
    }
  }

  /**
   * A change may be older than the full backup. Then a later change of the same key stands before the backup's mark, if that mark or the
   * last one covers raw keys. Otherwise the backup alone counts.
   */
  #takeRawChanges(raw: flotillapb.RawChanges): void {
    const { lastMark, manifest } = this.#plan;
    if (lastMark.coversRawKeys !== true && manifest.from.coversRawKeys !== true) return;
    for (const { cf, key, value } of this.#decidedRaw.take(raw)) this.add(cf, Buffer.from(key), Buffer.from(value));
  }

  /** A change that the full backup has reached is left to that backup, where a compaction may have removed it. */
  #takeMachineRecords(records: readonly MachineRecordPair[]): void {
    if (this.#coordination === 'replaced') return;
    for (const { key, value } of records) {
      const isReached = machineRecordKind(key) === 'change' && revisionOf(key) <= this.#plan.manifest.revision;
      if (isReached && this.#coordination !== 'inDump') continue;
      if (this.#decided.add(key)) this.add('default', Buffer.from(key), Buffer.from(value));
    }
  }

  #noteCatalog(key: Uint8Array, value: Uint8Array): void {
    const collection = collectionOfCatalog(key);
    if (collection === undefined) return;
    const { dropped, generation, indexes } = decodeCatalog(value);
    // A catalog that cannot be read tells nothing.
    if (generation !== '0') this.#indexIds.set(collection, new Set([...indexes.map(({ id }) => id), ...dropped]));
  }

  #isRemovedRow(key: Uint8Array | undefined): boolean {
    const row = key && this.#indexIds.size > 0 ? indexOfRow(key) : undefined;
    return row !== undefined && this.#indexIds.get(row.collection)?.has(row.id) === false;
  }

  #keeps(family: string, key: Uint8Array): boolean {
    const length = transactionalKeyLength(key);
    if (length > 0 && this.#indexIds.size > 0 && this.#isRemovedRow(pooledUserKeyOf(key))) return false;
    if (length > 0) return !isLockRecord(family, key) && !this.#decided.has(key.subarray(0, length));
    if (this.#decidedRaw.has(family, key)) return false;
    if (family !== 'default') return true;
    if (!isMachineRecord(key)) return !archiveRecordKey.equals(key);
    const kind = machineRecordKind(key);
    if (kind === 'account') return !this.#hasAccounts;
    return kind === 'other' || (this.#coordination !== 'replaced' && !this.#decided.has(key));
  }
}
