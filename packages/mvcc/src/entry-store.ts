import { errorpb, type flotillapb, kvrpcpb, resumeKeyOf } from '@flotilla/protocol';
import { RowWorkError } from '@flotilla/txn-format';
import { CommitReads } from './archive/commit-reads.ts';
import type { EntryWriter } from './entries/entry-writer.ts';
import type { StoreSweepers } from './entries/store-sweepers.ts';
import { fillRows } from './indexes/row-fill.ts';
import type { SchemaVersions } from './indexes/schema-versions.ts';
import { awaitSchemaVersion } from './indexes/schema-wait.ts';
import { clearPage } from './page-clear.ts';
import type { SnapshotReads } from './reads/snapshot-reads.ts';
import type { RegionSteps } from './region-steps.ts';
import { countedPerRequest } from './steps/scan.ts';
import type { TransactionCounts } from './transaction-stats.ts';
import { ChangeReads } from './watch/change-reads.ts';
import type { FeedUser } from './watch/client-feed.ts';
import { StoreFeeds } from './watch/store-feeds.ts';

/** The store's side of what collections have beyond transactions: single writes, counting and clearing, expiry and watches. */
export class EntryStore {
  /** Pushes changes to watches. */
  readonly feeds: StoreFeeds;
  /** Gives an archive the changes of all keys. */
  readonly commits: CommitReads;
  readonly #steps: RegionSteps;
  readonly #writer: EntryWriter;
  readonly #schemas: SchemaVersions;
  readonly #reads: SnapshotReads;
  readonly #changes: ChangeReads;
  readonly #sweepers: StoreSweepers;
  readonly #counts: TransactionCounts;
  #isClosed = false;

  constructor(
    steps: RegionSteps,
    writer: EntryWriter,
    reads: SnapshotReads,
    schemas: SchemaVersions,
    sweepers: StoreSweepers,
    counts: TransactionCounts,
  ) {
    this.#counts = counts;
    this.#schemas = schemas;
    this.#steps = steps;
    this.#writer = writer;
    this.#reads = reads;
    this.#changes = new ChangeReads(steps);
    this.commits = new CommitReads(steps, this.#changes);
    this.feeds = new StoreFeeds(steps);
    this.#sweepers = sweepers;
  }

  write(request: kvrpcpb.WriteEntryRequest): Promise<kvrpcpb.WriteEntryResponse> {
    return this.#writer.write(request).then(this.#counts.noteFailure);
  }

  async visit({ deletes, overrules, ...range }: kvrpcpb.VisitEntriesRequest): Promise<kvrpcpb.VisitEntriesResponse> {
    const { create } = kvrpcpb.VisitEntriesResponse;
    if (deletes) {
      const cleared = await this.clear(kvrpcpb.ClearEntriesRequest.create({ ...range, overrules }));
      return create(cleared);
    }
    const limit = countedPerRequest;
    const scanned = await this.#reads.scan(
      kvrpcpb.ScanRequest.create({ ...range, limit, keysOnly: true, mayStop: true }),
    );
    const { pairs, regionError } = scanned;
    const errors = pairs.filter(({ error }) => error !== undefined).flatMap(({ error }) => error ?? []);
    if (regionError !== undefined || errors.length > 0) return create({ regionError, errors });
    return create({ count: pairs.length, resumeKey: resumeKeyOf(scanned) });
  }

  clear(request: kvrpcpb.ClearEntriesRequest): Promise<kvrpcpb.ClearEntriesResponse> {
    const parts = { steps: this.#steps, reads: this.#reads, schemas: this.#schemas };
    return clearPage(request, parts).catch((error: unknown) => {
      if (!(error instanceof RowWorkError)) throw error;
      const { message } = error;
      const regionError = errorpb.Error.create({ message, invalidRequest: { field: 'condition', reason: message } });
      return kvrpcpb.ClearEntriesResponse.create({ regionError });
    });
  }

  fill(request: kvrpcpb.FillRowsRequest): Promise<kvrpcpb.FillRowsResponse> {
    return fillRows(request, this.#steps);
  }

  /** Waits until the region demands a schema version of a collection. */
  fence(request: kvrpcpb.FenceEntriesRequest): Promise<kvrpcpb.FenceEntriesResponse> {
    return awaitSchemaVersion(request, this.#steps, this.#schemas);
  }

  readClock(): kvrpcpb.ReadClockResponse {
    return kvrpcpb.ReadClockResponse.create({ nowMs: this.#steps.nowMs() });
  }

  readChanges(request: kvrpcpb.ReadChangesRequest): Promise<kvrpcpb.ReadChangesResponse> {
    return this.#changes.read(request).then(this.#counts.noteFailure);
  }

  awaitChange(request: kvrpcpb.AwaitChangeRequest, user?: FeedUser): Promise<kvrpcpb.AwaitChangeResponse> {
    return this.feeds.subscribe(request, user) ?? this.#changes.awaitChange(request);
  }

  /** Has the callers of `awaitChange` ask again. */
  endWaits(): void {
    this.#changes.endWaits();
  }

  /** Takes in that a restore has written records into a region, so that what the leader remembers of it no longer holds. */
  noteRestored(regionId: number): void {
    this.#steps.caches.forget(regionId);
    this.feeds.review();
    this.#sweepers.of(regionId)?.reload();
    this.#schemas.onIndexWork();
  }

  /**
   * Takes in the store's regions as they are now, and removes expired entries from those that it leads. A region that refuses its sweeper
   * calls `lookAgain`, since an epoch can change without an event, as when a merge is rolled back.
   */
  sweepIn(regions: readonly flotillapb.RegionStatus[], lookAgain: () => void = () => {}): void {
    this.#sweepers.follow(this.#isClosed ? [] : regions, lookAgain);
  }

  /** See `StoreSweepers.sweepNow`. */
  sweepNow(
    regions: readonly flotillapb.RegionStatus[],
    after: Uint8Array | undefined,
  ): AsyncGenerator<Uint8Array | undefined> {
    return this.#sweepers.sweepNow(this.#isClosed ? [] : regions, after);
  }

  close(): void {
    this.#isClosed = true;
    this.#schemas.source?.close();
    this.sweepIn([]);
    this.#changes.close();
    this.feeds.close();
  }
}
