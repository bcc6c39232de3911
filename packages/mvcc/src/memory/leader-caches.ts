import type { TransactionLimits } from '../limits.ts';
import type { RecordChanges } from '../records/record-changes.ts';
import type { RegionOutcome, RegionView, WriteOutcome } from '../region-storage.ts';
import { CommitSearches } from './commit-searches.ts';
import { PageHeads } from './page-heads.ts';
import type { RegionKnowledge } from './region-knowledge.ts';

/** A write that is about to be proposed. */
export interface CachedWrite {
  /** The `keyText` of the latched keys. */
  readonly names: readonly string[];
  readonly changes: RecordChanges;
  /** Whether the keys may get a value. */
  readonly addsData: boolean;
}

/** Owns what a store remembers of the records of the regions that it leads, and keeps all of it true across writes. */
export class LeaderCaches {
  readonly searches: CommitSearches;
  readonly #knowledge: RegionKnowledge;
  readonly #limits: TransactionLimits;
  /** The open pages, with the ids of their regions. */
  readonly #pages = new Map<PageHeads, number>();

  constructor(knowledge: RegionKnowledge, limits: TransactionLimits) {
    this.searches = new CommitSearches(limits);
    this.#knowledge = knowledge;
    this.#limits = limits;
  }

  /** Opens a page in a region, of which `look` gives views. */
  openHeads(regionId: number, look: () => RegionOutcome<RegionView>): PageHeads {
    const first = look();
    const memory = first.type === 'done' ? this.#knowledge.memory(first.value) : undefined;
    const heads = new PageHeads({
      limits: this.#limits,
      view: () => {
        const now = look();
        return now.type === 'done' && this.#knowledge.memory(now.value) === memory ? now.value : undefined;
      },
      onClosed: () => this.#pages.delete(heads),
    });
    this.#pages.set(heads, regionId);
    return heads;
  }

  /**
   * To be called before a write is proposed, since a reader may find it applied from then on. It may add to the changes. The returned function takes the write's
   * outcome. Where that is unknown, the function returns a promise, and the keys have to stay latched until it resolves.
   */
  beginWrite(view: RegionView, write: CachedWrite): (outcome: WriteOutcome) => Promise<void> | undefined {
    const { addsData, changes, names } = write;
    const { entries, heads: written } = changes;
    const memory = this.#knowledge.memory(view);
    this.#knowledge.noteWrite(view.regionId);
    memory.rows.noteProposed(written, changes.commits);
    const free = memory.locked.noteProposed(changes);
    memory.columns.noteProposed(entries);
    if (addsData) memory.savedTombstones.cut(names, changes);
    memory.conversion.noteProposed(view, changes);
    if (entries.length > 0) memory.recent.propose(entries);
    return ({ error, settled }) => {
      const noteEnd = (): undefined => {
        if (error === undefined || settled !== undefined)
          this.#knowledge.noteGarbage(view, changes, error === undefined);
        for (const [heads, regionId] of this.#pages) if (regionId === view.regionId) heads.noteWritten(names);
        if (addsData) memory.tombstones.cut(names);
        if (entries.length > 0) memory.recent.settle(entries, error === undefined);
      };
      this.#knowledge.noteWrite(view.regionId);
      if (error === undefined) {
        memory.locked.noteApplied(changes);
        memory.savedTombstones.noteApplied(changes);
        memory.conversion.noteApplied(changes);
        memory.rows.noteApplied(written, changes.commits);
      } else if (settled === undefined) memory.locked.noteRefused(free);
      return settled === undefined ? noteEnd() : settled.then(noteEnd);
    };
  }

  /** Forgets a region whose records were written without latches. */
  forget(regionId: number): void {
    this.#knowledge.renew(regionId);
  }
}
