// The `RegionRecord` that tells how far the keys from a region's start on are converted:
//
//   version of the region (8), the key of the cluster at which the converted keys end
//
// The record speaks of keys, so it holds for every version of the region. Without a key it says that the region has the former layout.
// Saved tombstone runs in its place begin with a timestamp, which sorts before all transactional keys, and so reservation no converted key.
import { compareKeys } from '@flotilla/region';
import { transactionalRange } from '../records/key-walk.ts';
import type { RecordChanges } from '../records/record-changes.ts';
import { type RegionRange, RegionRecord } from '../records/region-record.ts';
import type { RecordChange, RecordSnapshot, RegionView } from '../region-storage.ts';

// The suffix sorts before all versions of the region's first key.
const record = new RegionRecord({ family: 'history', suffix: Buffer.of(0), versionAt: 0 });
const nowhere = new Uint8Array(0);

/**
 * Whether a region has no record of the layout before format 5, so that garbage collection need not pass its heads. A leader of release 0.6
 * ignores the record, and may bring such keys. So a collection still checks that a version which it removes hides none of the former layout.
 */
export class RegionConversion {
  readonly #region: RegionRange;
  readonly #end: Uint8Array;
  #upTo: Uint8Array | undefined;
  /** The record as it should be, while the region's data may have another. */
  #unconfirmed: RecordChange | undefined;
  #hasWritten = false;

  constructor(view: RegionView) {
    this.#region = { startKey: view.startKey, endKey: view.endKey, version: view.version };
    this.#end = transactionalRange(view).end;
    this.#upTo = record.read(view).content;
    // A merged neighbour has its record where the converted keys end.
    while (this.#upTo?.length && !this.isDone) {
      const next: Uint8Array | undefined = record.read({ ...view, startKey: this.#upTo }).content;
      if (next === undefined || compareKeys(next, this.#upTo) <= 0) break;
      this.#upTo = next;
    }
  }

  get isDone(): boolean {
    return this.#upTo !== undefined && compareKeys(this.#upTo, this.#end) >= 0;
  }

  /** Where the converted keys end, which after a split lies beyond the region. Empty for the former layout; `undefined` if nothing is known. */
  get upTo(): Uint8Array | undefined {
    return this.#upTo;
  }

  /** Takes the `upTo` of the region before this one, from which this one may have been split. The region's own record counts more. */
  inherit(upTo: Uint8Array): void {
    if (this.#upTo === undefined && compareKeys(upTo, this.#end) >= 0) this.#set(Uint8Array.from(upTo));
  }

  noteDone(): void {
    if (!this.isDone) this.#set(this.#end);
  }

  noteFormerLayout(): void {
    if (this.#upTo?.length !== 0) this.#set(nowhere);
  }

  /** To be called before a write is proposed. Adds the record to the write where that is needed. */
  noteProposed(view: RegionView, changes: RecordChanges): void {
    if (changes.needsPassOfHeads) this.noteFormerLayout();
    if (!this.#hasWritten && this.#upTo === undefined) {
      const snapshot = view.snapshot?.();
      // After a failure the first collection passes the heads.
      if (snapshot !== undefined) this.#noteIfEmpty(snapshot).catch(() => {});
    }
    this.#hasWritten = true;
    this.save(changes);
  }

  get isSaved(): boolean {
    return this.#unconfirmed === undefined;
  }

  save({ list }: RecordChanges): void {
    if (this.#unconfirmed !== undefined && !list.includes(this.#unconfirmed)) list.push(this.#unconfirmed);
  }

  noteApplied({ list }: RecordChanges): void {
    if (this.#unconfirmed !== undefined && list.includes(this.#unconfirmed)) this.#unconfirmed = undefined;
  }

  /** A region that is empty before its leader's first write has nothing to convert. */
  async #noteIfEmpty(snapshot: RecordSnapshot): Promise<void> {
    try {
      const heads = await snapshot.scan('write', { ...transactionalRange(snapshot), limit: 1, maxBytes: 1 });
      if (heads.length === 0 && this.#upTo === undefined) this.noteDone();
    } finally {
      await snapshot.close();
    }
  }

  #set(upTo: Uint8Array): void {
    this.#upTo = upTo;
    this.#unconfirmed = record.changeTo(this.#region, upTo);
  }
}
