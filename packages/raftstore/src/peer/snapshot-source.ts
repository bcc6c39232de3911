import { type metapb, raft_serverpb } from '@flotilla/protocol';
import type { Snapshot } from '@flotilla/raft';
import { epochOf, isSameEpoch } from '@flotilla/region';
import { confStateOf } from '../conf-state.ts';
import type { RegionTask, RegionTaskResult } from '../region-worker/message.ts';

type Generate = Extract<RegionTask, { type: 'generate' }>;
type Generated = Extract<RegionTaskResult, { type: 'generated' }>;

/** The peer's state that a request for a snapshot depends on. */
export interface SnapshotNeeds {
  /** The last index that the log has dropped. A snapshot below this index is useless, because the entries after it are gone. */
  readonly truncatedIndex: number;
  /** The region as it is: a snapshot of other members, or of the range from before a split, is of no use any more. */
  readonly epoch: metapb.RegionEpoch;
}

/**
 * The snapshot that a leader sends to followers its log no longer reaches. The region worker generates it on demand;
 * until the snapshot is there, the core goes on without and asks again. One snapshot serves every follower that needs one, until the log
 * or the membership has moved on.
 */
export class SnapshotSource {
  /** The members that needed a snapshot and have not caught up since. The log is kept for them: see `catching-up.ts`. */
  catchingUp: number[] = [];
  readonly #regionId: number;
  readonly #schedule: (task: Generate) => boolean;
  readonly #isDisputed: () => boolean;
  #isGenerating = false;
  #snapshot: Snapshot | undefined;
  #epoch: metapb.RegionEpoch = { confVer: 0, version: 0 };

  /** While `isDisputed` says that the replica's data may be wrong, there is no snapshot. */
  constructor(regionId: number, schedule: (task: Generate) => boolean, isDisputed: () => boolean = () => false) {
    this.#regionId = regionId;
    this.#schedule = schedule;
    this.#isDisputed = isDisputed;
  }

  /** The index of the snapshot that may still be handed out; 0 is none. */
  get index(): number {
    return this.#snapshot?.metadata.index ?? 0;
  }

  get term(): number {
    return this.#snapshot?.metadata.term ?? 0;
  }

  get isGenerating(): boolean {
    return this.#isGenerating;
  }

  get(needs: SnapshotNeeds): Snapshot | undefined {
    if (this.#isDisputed()) {
      this.forget();
      return undefined;
    }
    const current = this.#snapshot;
    if (
      current !== undefined &&
      current.metadata.index >= needs.truncatedIndex &&
      isSameEpoch(this.#epoch, needs.epoch)
    ) {
      return current;
    }
    this.#snapshot = undefined;
    if (!this.#isGenerating) {
      this.#isGenerating = this.#schedule({ type: 'generate', regionId: this.#regionId });
    }
    return undefined;
  }

  generated(result: Generated): void {
    this.#isGenerating = false;
    this.#epoch = epochOf(result.region);
    this.#snapshot = toSnapshot(result);
  }

  failed(): void {
    this.#isGenerating = false;
  }

  /** Forgets the snapshot: its files are being collected. */
  forget(): void {
    this.#snapshot = undefined;
  }
}

function toSnapshot(result: Generated): Snapshot {
  const region: metapb.Region = result.region;
  const data = raft_serverpb.RaftSnapshotData.encode({
    region,
    fileSize: result.totalBytes,
    data: [],
    meta: result.meta,
  });
  return { data, metadata: { index: result.index, term: result.term, confState: confStateOf(region) } };
}
