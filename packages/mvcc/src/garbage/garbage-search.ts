// Reads the records of a snapshot for `KeyVerdict`: those of a stretch of keys, or the old ones of a single key.
import { compareKeys } from '@flotilla/region';
import { isVersionKey, keyAfterVersions, pooledUserKeyOf, versionKeyOf, versionOf } from '@flotilla/txn-format';
import { passCommits } from '../records/commit-pass.ts';
import { decodeHead, type Head, isHead } from '../records/head-record.ts';
import { clusterKeyIn, transactionalRange } from '../records/key-walk.ts';
import { RecordCursor } from '../records/record-cursor.ts';
import { readerOf } from '../records/version-search.ts';
import { decodeWrite, isData } from '../records/write-record.ts';
import type { RecordReader, RecordSnapshot } from '../region-storage.ts';
import { type FoundVersion, foundVersion, type Judging, KeyVerdict } from './key-verdict.ts';

/** A region that counted as converted has a version of the former layout. */
export class FormerLayoutMet extends Error {}

/** Throws if a version's link leads to the former layout. The collection would miss that record, and its key could come back after a deletion. */
export function checkLink(reader: RecordReader, clusterKey: Uint8Array, link: bigint): void {
  if (link > 0n && reader.get('write', versionKeyOf(clusterKey, link)) !== undefined) throw new FormerLayoutMet();
}

/** What a pass over a region looks at, and who hears of what it sees. */
export interface Pass extends Judging {
  /** Whether it passes all keys, or only those that have a history. */
  readonly passesHeads: boolean;
  /** A stretch ends behind the key with which it has this many records. */
  readonly records: number;
  /** Whether `onLater` has to hear of everything. Otherwise the pass reads no head of a key whose few versions are all young. */
  isListing(): boolean;
  /** Hears of each key that has something to collect at a later safe point, and is left out. */
  onLeft(): void;
  /** Hears of each pointer, and of each version in the write family. */
  onFormerLayout(): void;
}

interface Family {
  readonly location: 'write' | 'history';
  readonly records: RecordCursor;
}

/** The most young versions of a key that wait for the read of its head. */
const maxWaitingVersions = 16;

/** Collects a stretch of keys from a key of the cluster on. Returns where the next stretch begins; `undefined` at the region's end. */
export async function passStretch(
  snapshot: RecordSnapshot,
  start: Uint8Array,
  pass: Pass,
): Promise<Uint8Array | undefined> {
  const pagePairs = Math.min(256, pass.records + 1);
  const range = { start, end: transactionalRange(snapshot).end, isReverse: false, pagePairs };
  const locations = pass.passesHeads ? (['write', 'history'] as const) : (['history'] as const);
  const families = locations.map((location) => ({ location, records: new RecordCursor(snapshot, location, range) }));
  let open: PassedKey | undefined;
  for (let passed = 0; ; passed += 1) {
    for (const { records } of families) if (records.needsLoad) await records.load();
    const { location, records } = families.reduce(earlierFamily);
    const record = records.current;
    const clusterKey = record && clusterKeyIn(record.key);
    if (open !== undefined && (clusterKey === undefined || compareKeys(clusterKey, open.clusterKey) !== 0)) {
      open.end();
      open = undefined;
    }
    if (record === undefined || clusterKey === undefined) return undefined;
    if (open === undefined && passed >= pass.records) return Uint8Array.from(clusterKey);
    if (pass.removal.isFull) {
      open?.checkLink();
      await pass.removal.flush();
    }
    records.advance();
    open ??= new PassedKey(snapshot, clusterKey, pass);
    open.take(location, record.key, record.value);
  }
}

function earlierFamily(left: Family, right: Family): Family {
  const [first, second] = [left.records.current, right.records.current];
  return first === undefined || (second !== undefined && compareKeys(second.key, first.key) < 0) ? right : left;
}

/** The key whose records a pass is reading. */
class PassedKey {
  readonly clusterKey: Uint8Array;
  /** `undefined` where somebody else's record has come among ours. */
  readonly #key: Uint8Array | undefined;
  readonly #snapshot: RecordSnapshot;
  readonly #pass: Pass;
  readonly #waiting: FoundVersion[] = [];
  #verdict: KeyVerdict | undefined;

  constructor(snapshot: RecordSnapshot, clusterKey: Uint8Array, pass: Pass) {
    this.clusterKey = clusterKey;
    this.#key = pooledUserKeyOf(clusterKey);
    this.#snapshot = snapshot;
    this.#pass = pass;
  }

  take(location: Family['location'], recordKey: Uint8Array, value: Uint8Array): void {
    const pass = this.#pass;
    const key = this.#key;
    if (key === undefined) return;
    if (!isVersionKey(recordKey)) {
      if (location === 'write' && recordKey.length === this.clusterKey.length) this.#begin(key, value);
      return;
    }
    if (location === 'write') pass.onFormerLayout();
    const version = foundVersion(versionOf(recordKey), value, location);
    const isYoung = version.at > pass.safePoint && isData(version.write.kind);
    if (this.#verdict !== undefined) this.#verdict.take(version);
    else if (isYoung && !pass.isListing() && this.#waiting.length < maxWaitingVersions) this.#waiting.push(version);
    else this.#begin(key, this.#snapshot.getSync('write', this.clusterKey)).take(version);
  }

  /** To be called before any of the versions so far is removed. */
  checkLink(): void {
    if (!this.#pass.passesHeads) checkLink(readerOf(this.#snapshot), this.clusterKey, this.#verdict?.lastLink ?? 0n);
  }

  end(): void {
    this.checkLink();
    this.#verdict?.end();
    if (this.#waiting.length > 0) this.#pass.onLeft();
  }

  #begin(key: Uint8Array, headRecord: Uint8Array | undefined): KeyVerdict {
    const head = headIn(headRecord);
    if (head?.form === 'pointer') this.#pass.onFormerLayout();
    this.#verdict = new KeyVerdict(key, this.clusterKey, head, this.#pass);
    for (const version of this.#waiting) this.#verdict.take(version);
    return this.#verdict;
  }
}

/** Collects one key of a converted region. Of the versions after the safe point it looks only for the oldest, and only if that needs a new link. */
export async function collectKey(snapshot: RecordSnapshot, clusterKey: Uint8Array, judging: Judging): Promise<void> {
  const { removal, safePoint } = judging;
  const head = headIn(snapshot.getSync('write', clusterKey));
  if (head?.form === 'pointer') throw new FormerLayoutMet();
  const verdict = new KeyVerdict(pooledUserKeyOf(clusterKey) as Uint8Array, clusterKey, head, judging);
  const range = { start: versionKeyOf(clusterKey, safePoint), end: keyAfterVersions(clusterKey) };
  const records = new RecordCursor(snapshot, 'history', { ...range, isReverse: false, pagePairs: 16 });
  for (; ; records.advance()) {
    if (records.needsLoad) await records.load();
    const record = records.current;
    if (record === undefined || removal.isFull) checkLink(readerOf(snapshot), clusterKey, verdict.lastLink);
    if (record === undefined) break;
    if (removal.isFull) await removal.flush();
    verdict.take(foundVersion(versionOf(record.key), record.value, 'history'));
  }
  const isHeadOldest = head?.write !== undefined && decodeWrite(head.write).previous <= safePoint;
  if (verdict.needsLink && head !== undefined && head.commit > safePoint && !isHeadOldest)
    verdict.oldestLater = await passCommits(
      snapshot,
      clusterKey,
      { after: safePoint, upTo: head.commit },
      () => 'done',
    );
  verdict.end();
}

function headIn(record: Uint8Array | undefined): Head | undefined {
  return record !== undefined && isHead(record) ? decodeHead(record) : undefined;
}
