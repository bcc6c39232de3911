import type { errorpb, kvrpcpb } from '@flotilla/protocol';
import { compareKeys, keyText } from '@flotilla/region';
import { assert } from '@flotilla/runtime';
import { clusterKeyOf, holdsKey, type IndexRows } from '@flotilla/txn-format';
import type { HeldKeys } from './latches.ts';
import type { TransactionLimits } from './limits.ts';
import type { CommitQuestion, CommitSearches } from './memory/commit-searches.ts';
import type { PageHeads } from './memory/page-heads.ts';
import type { LeaderMemory } from './memory/region-knowledge.ts';
import { noHead } from './records/head-record.ts';
import { type Histories, KeyRecords } from './records/key-records.ts';
import { RecordChanges } from './records/record-changes.ts';
import type { RegionView } from './region-storage.ts';
import type { ShortcutHits } from './transaction-stats.ts';

/** Checks each write to an entry against its collection's indexes. */
export interface IndexCheck {
  /** See `RequestScope.indexRefusal`. */
  indexRefusal(name: string, schemaVersion: bigint, view: RegionView, scope: RequestScope): errorpb.Error | undefined;
  /** See `RequestScope.indexesOf`. */
  indexesOf(name: string, view: RegionView): readonly IndexRows[] | undefined;
  /** See `RequestScope.prewriteRefusal`. */
  prewriteRefusal(
    records: KeyRecords,
    value: Uint8Array | undefined,
    schemaVersion: bigint,
    view: RegionView,
    scope: RequestScope,
  ): errorpb.Error | undefined;
  /** See `RequestScope.forgetIndexes`. */
  forgetIndexes(name: string, view: RegionView): void;
  /** See `RequestScope.catalogRefusal`. */
  catalogRefusal(records: KeyRecords, value: Uint8Array): errorpb.Error | undefined;
}

/** What the requests of one store share. */
export interface SharedState {
  readonly hooks: IndexCheck;
  readonly searches: CommitSearches;
  readonly limits: TransactionLimits;
  readonly hits: ShortcutHits;
}

type ScopeMemory = Pick<LeaderMemory, 'locked' | 'rows'> & { readonly conversion: { readonly isDone: boolean } };

/**
 * The records that one request reads and changes. The keys that it changes are latched, so that nobody else changes them meanwhile.
 *
 * Invariant: every key lies in the view's region.
 */
export class RequestScope implements Histories {
  /** Versions up to here may have been collected; 0 when none ever were. */
  readonly safePoint: bigint;
  /** Questions that got a provisional answer. If there are any, the decision is void: it is made again after their search. */
  unanswered: CommitQuestion[] | undefined;
  /** Something that the leader has to learn first. If set, the decision is void too: it is made again unless this gives a refusal. */
  awaited: ((context: kvrpcpb.Context) => Promise<errorpb.Error | undefined>) | undefined;
  readonly #view: RegionView;
  readonly #memory: ScopeMemory;
  readonly #shared: SharedState;
  readonly #held: HeldKeys | undefined;
  readonly #heads: PageHeads | undefined;
  #changes: RecordChanges | undefined;

  constructor(
    view: RegionView,
    safePoint: bigint,
    memory: ScopeMemory,
    shared: SharedState,
    held?: HeldKeys,
    heads?: PageHeads,
  ) {
    this.#held = held;
    this.#heads = heads;
    this.#memory = memory;
    this.#view = view;
    this.#shared = shared;
    this.safePoint = safePoint;
  }

  get changes(): RecordChanges {
    this.#changes ??= new RecordChanges();
    return this.#changes;
  }

  get maxWalkedVersions(): number {
    return this.#shared.limits.walkedVersions;
  }

  get isConverted(): boolean {
    return this.#memory.conversion.isDone;
  }

  /** A key's records as they were before the step. */
  records(key: Uint8Array, name: string = this.#nameOf(key)): KeyRecords {
    assert(this.holdsKey(key), 'a request reads and changes only keys of its region');
    return new KeyRecords(key, name, this.#view, this, this.#headInPage(name) ?? this.#cachedHead(key, name));
  }

  /** A key's records with the commits and rollbacks that the step has decided so far. */
  currentRecords(key: Uint8Array, name: string): KeyRecords {
    const head = this.#changes?.heads.get(name);
    if (head === undefined) return this.records(key, name);
    return new KeyRecords(key, name, this.changes.over(this.#view), this, head);
  }

  /** Whether the step has committed or rolled back the key with this `keyText`. */
  hasChanged(name: string): boolean {
    return this.#changes?.heads.has(name) === true;
  }

  holdsKey(key: Uint8Array): boolean {
    return holdsKey(this.#view, key);
  }

  mayBeLocked(name: string): boolean {
    return this.#memory.locked.mayHave(name);
  }

  /** The refusal of a write to an entry, by its `keyText`, that keeps another schema version than its collection has. */
  indexRefusal(name: string, schemaVersion: bigint): errorpb.Error | undefined {
    return this.#shared.hooks.indexRefusal(name, schemaVersion, this.#view, this);
  }

  /** As `indexRefusal`, for the prewrite of a value or a deletion. It also refuses a client that would give the entry wrong rows. */
  prewriteRefusal(
    records: KeyRecords,
    value: Uint8Array | undefined,
    schemaVersion: bigint,
  ): errorpb.Error | undefined {
    return this.#shared.hooks.prewriteRefusal(records, value, schemaVersion, this.#view, this);
  }

  /** Has the leader read the indexes of an entry's collection again. */
  forgetIndexes(name: string): void {
    this.#shared.hooks.forgetIndexes(name, this.#view);
  }

  /** The indexes of an entry for which `indexRefusal` has just let a write pass; `undefined` if the leader does not know them. */
  indexesOf(name: string): readonly IndexRows[] | undefined {
    return this.#shared.hooks.indexesOf(name, this.#view);
  }

  /** The refusal of a value for a key, if the key is a catalog of indexes and the value would spoil them. */
  catalogRefusal(records: KeyRecords, value: Uint8Array): errorpb.Error | undefined {
    return this.#shared.hooks.catalogRefusal(records, value);
  }

  /** Keeps for later requests what a read has loaded. */
  remember({ loadedHead, name }: KeyRecords): void {
    if (loadedHead !== undefined) this.#memory.rows.remember(name, loadedHead);
  }

  commitAmongOlder(clusterKey: Uint8Array, start: bigint, upTo: bigint): bigint {
    const question = { keyId: this.#keyId(clusterKey), clusterKey, start, upTo };
    const commit = this.#shared.searches.answer(question);
    if (commit !== undefined) {
      this.#shared.hits.commitSearches += 1;
      return commit;
    }
    this.unanswered ??= [];
    this.unanswered.push(question);
    return 0n;
  }

  noteCommitAmongOlder(clusterKey: Uint8Array, start: bigint): void {
    this.#shared.searches.forget(this.#keyId(clusterKey), start);
  }

  #nameOf(key: Uint8Array): string {
    return this.#held?.nameOf(key) ?? keyText(key);
  }

  #headInPage(name: string): Uint8Array | undefined {
    const head = this.#heads?.get(name);
    if (head === undefined || !this.#held?.holds(name)) return undefined;
    this.#shared.hits.pageHeads += 1;
    return head;
  }

  #cachedHead(key: Uint8Array, name: string): Uint8Array | undefined {
    const { hits, limits } = this.#shared;
    const head = this.#memory.rows.head(name);
    if (head === undefined) return undefined;
    hits.rowHeads += 1;
    const stored = limits.auditsRows > 0 ? (this.#view.get('write', clusterKeyOf(key)) ?? noHead) : head;
    assert(stored === head || compareKeys(stored, head) === 0, 'a cached head equals the applied one');
    return head;
  }

  #keyId(clusterKey: Uint8Array): string {
    return `${this.#view.regionId} ${this.#view.term} ${keyText(clusterKey)}`;
  }
}

/** Each key once, at its first position. */
export function distinctKeys(keys: readonly Uint8Array[]): readonly Uint8Array[] {
  if (isAscending(keys, (key) => key)) return keys;
  return [...new Map(keys.map((key) => [keyText(key), key])).values()];
}

/** Keeps only the last of the items with the same key, at that item's position. */
export function lastOfEach<Item>(items: readonly Item[], keyOf: (item: Item) => Uint8Array): readonly Item[] {
  if (isAscending(items, keyOf)) return items;
  const last = new Map<string, Item>();
  for (const item of items) {
    const name = keyText(keyOf(item));
    last.delete(name);
    last.set(name, item);
  }
  return [...last.values()];
}

/** Clients send their keys in ascending order, which shows quickly that none comes twice. */
export function isAscending<Item>(items: readonly Item[], keyOf: (item: Item) => Uint8Array): boolean {
  return items.every((item, at) => at === 0 || compareKeys(keyOf(items[at - 1] as Item), keyOf(item)) < 0);
}
