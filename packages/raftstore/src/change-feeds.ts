import type { metapb } from '@flotilla/protocol';
import { filter, map, type Observable, Subject } from 'rxjs';

/** A change of a region on this store. */
export type RegionChange =
  /** A split made the region, and its peer here runs. */
  | { readonly type: 'created'; readonly region: metapb.Region }
  | SplitChange
  /** The region has taken its neighbour `source` in. */
  | { readonly type: 'merged'; readonly region: metapb.Region; readonly source: metapb.Region }
  /** This store's peer of the region is gone. */
  | { readonly type: 'destroyed'; readonly region: metapb.Region };

/** A region was split; `parts` are in key order, `region` is what became of it itself. */
export interface SplitChange {
  readonly type: 'split';
  readonly region: metapb.Region;
  readonly parts: readonly metapb.Region[];
}

/** An event of a region's snapshot on this store. */
export type SnapshotEvent =
  /** The peer's store has received the whole snapshot, or the transfer failed; after a failure the leader sends another. */
  | { readonly type: 'sent' | 'sendFailed'; readonly regionId: number; readonly toPeerId: number }
  /** All files of it are here. */
  | { readonly type: 'received'; readonly regionId: number; readonly index: number }
  /** The region's data here are those of the snapshot, through the log's `index`. */
  | { readonly type: 'applied'; readonly regionId: number; readonly index: number };

/** One region's new leader as this store sees it. */
export interface LeadershipChange {
  readonly regionId: number;
  readonly term: number;
  readonly leader: metapb.Peer | undefined;
  readonly isLocal: boolean;
}

/** Changes that are told in batches: those of one loop of the raft worker together. */
export class BatchedFeed<Change> {
  readonly #subject = new Subject<readonly Change[]>();
  #batch: Change[] = [];

  /** Batches as they are published; completes when the store is closed. A subscriber must not throw. */
  get changes(): Observable<readonly Change[]> {
    return this.#subject;
  }

  add(change: Change): void {
    this.#batch.push(change);
  }

  publish(): void {
    if (this.#batch.length === 0) return;
    const batch = this.#batch;
    this.#batch = [];
    this.#subject.next(batch);
  }

  /** Publishes what is left and ends. */
  complete(): void {
    this.publish();
    this.#subject.complete();
  }
}

/** The event feeds that a store publishes to its owner. */
export class ChangeFeeds {
  readonly leadership: BatchedFeed<LeadershipChange> = new BatchedFeed<LeadershipChange>();
  readonly regions: BatchedFeed<RegionChange> = new BatchedFeed<RegionChange>();
  readonly snapshots: BatchedFeed<SnapshotEvent> = new BatchedFeed<SnapshotEvent>();

  /** The splits among the changes of regions. */
  get splits(): Observable<readonly SplitChange[]> {
    return this.regions.changes.pipe(
      map((changes) => changes.filter((change) => change.type === 'split')),
      filter((splits) => splits.length > 0),
    );
  }

  publish(): void {
    this.leadership.publish();
    this.regions.publish();
    this.snapshots.publish();
  }

  complete(): void {
    this.leadership.complete();
    this.regions.complete();
    this.snapshots.complete();
  }
}
