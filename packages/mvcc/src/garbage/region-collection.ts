import { compareKeys, keyText } from '@flotilla/region';
import { pooledUserKeyOf } from '@flotilla/txn-format';
import type { LeaderMemory } from '../memory/region-knowledge.ts';
import type { Garbage } from '../records/garbage.ts';
import { transactionalRange } from '../records/key-walk.ts';
import type { TransactionCounts } from '../transaction-stats.ts';
import { type CollectedRegion, CollectionRefused } from './collected-region.ts';
import { checkLink, collectKey, FormerLayoutMet, passStretch } from './garbage-search.ts';
import type { Pace } from './pace.ts';
import { Removal } from './removal.ts';

/** Carries a pass over several processes of a store that is alone. Its regions are passed in the order of their keys. */
export interface CollectionBookmark {
  /** The key of the cluster before which earlier processes have collected. */
  readonly from: Uint8Array | undefined;
  /** Hears that all keys before this one are done. */
  reached(clusterKey: Uint8Array): void;
}

/** What one collection of a region is to do. */
export interface CollectionOrder {
  readonly safePoint: bigint;
  readonly pace: Pace;
  readonly bookmark: CollectionBookmark | undefined;
  /** Whether listed garbage is left to another collection. */
  isSuperseded(): boolean;
  /** Hears that only listed garbage is left, which goes in the course of the pace's time. */
  onSpreading(): void;
}

/** The size of a pass is unknown. So it rests this many times as long as it works, but only at first, since its caller waits. */
const restPerWork = 7;
const restingPassMs = 300_000;
/** The pause after a refusal that will pass. */
const retryMs = 1_000;
/** The most keys of which a collection remembers that it has read them. */
const maxReadKeys = 4_096;

/** One collection of one region, whose data have the safe point. It removes what `KnownGarbage` lists, and without that list it passes the records. */
export class RegionCollection {
  readonly #region: CollectedRegion;
  readonly #order: CollectionOrder;
  readonly #counts: TransactionCounts;
  readonly #memory: LeaderMemory;
  readonly #readKeys = new Set<string>();
  #leavesWork = false;
  #isSpreading = false;

  constructor(region: CollectedRegion, order: CollectionOrder, counts: TransactionCounts) {
    this.#region = region;
    this.#order = order;
    this.#counts = counts;
    this.#memory = region.steps.knowledge.memory(region.view());
  }

  /** Resolves with whether the region has no lock, and nothing to collect at a later safe point. */
  async run(): Promise<boolean> {
    const { conversion, garbage } = this.#memory;
    try {
      if (this.#isListed) await this.#removeListed();
      // The list may have been given up meanwhile. A run that nobody waits for leaves the pass to the next one.
      if (this.#isListed || this.#isSpreading) this.#leavesWork = !this.#isListed || garbage.bytes > 0;
      else await this.#pass();
    } catch (error) {
      if (!(error instanceof CollectionRefused)) garbage.forget();
      if (!(error instanceof FormerLayoutMet)) throw error;
      conversion.noteFormerLayout();
      if (this.#isSpreading) this.#leavesWork = true;
      else await this.#pass();
    }
    // After a restore the leader has another memory, and this one's record would be wrong.
    const { knowledge } = this.#region.steps;
    if (!conversion.isSaved)
      await this.#region.change([], (changes, view) => knowledge.memory(view).conversion.save(changes));
    return !this.#leavesWork && !(await this.#hasLock());
  }

  get #isListed(): boolean {
    return this.#memory.conversion.isDone && this.#memory.garbage.state === 'complete';
  }

  async #removeListed(): Promise<void> {
    const { isSuperseded, onSpreading, pace, safePoint } = this.#order;
    let workMs = 0;
    let blocks = 0;
    for (const { blocksLeft, entries, strike } of this.#memory.garbage.due(safePoint)) {
      const beganMs = pace.elapsedMs;
      await this.#patiently(() => this.#remove(entries));
      strike();
      this.#region.steps.hits.listedGarbage += entries.length;
      if (blocksLeft === 0) return;
      workMs += pace.elapsedMs - beganMs;
      blocks += 1;
      this.#isSpreading ||= pace.leftMs > 0;
      if (this.#isSpreading) onSpreading();
      await pace.rest(pace.leftMs / (blocksLeft + 1) - workMs / blocks);
      if (isSuperseded() || !this.#isListed) return;
    }
  }

  async #remove(entries: readonly Garbage[]): Promise<void> {
    const removal = new Removal(this.#region, this.#counts);
    await this.#removeIrregular(entries, removal);
    const view = this.#region.view();
    for (const { clusterKey, previous } of entries) checkLink(view, clusterKey, previous);
    for (const { at, clusterKey, due, type, valueAt } of entries) {
      if (type === 'irregular') continue;
      const replaced = { at, valueAt, location: 'history' } as const;
      if (type === 'replaced') removal.delete(clusterKey, replaced);
      else {
        const key = pooledUserKeyOf(clusterKey) as Uint8Array;
        const versions = [replaced, { at: due, valueAt: 0n, location: 'head' } as const];
        removal.cut({ key, upTo: due, kept: 0n, oldestLater: 0n, versions, afterwards: [] });
      }
      removal.keys += 1;
      if (removal.isFull) await removal.flush();
    }
    await removal.flush();
  }

  /** One read of a key serves all its entries that are due. */
  async #removeIrregular(entries: readonly Garbage[], removal: Removal): Promise<void> {
    const keys = new Map<string, Uint8Array>();
    for (const { clusterKey, type } of entries)
      if (type === 'irregular' && !this.#readKeys.has(keyText(clusterKey))) keys.set(keyText(clusterKey), clusterKey);
    if (keys.size === 0) return;
    const judging = { safePoint: this.#order.safePoint, removal, onLater: () => {} };
    await this.#region.read(async (snapshot) => {
      for (const clusterKey of keys.values()) {
        await collectKey(snapshot, clusterKey, judging);
        if (removal.isFull) await removal.flush();
      }
    });
    await removal.flush();
    if (this.#readKeys.size >= maxReadKeys) this.#readKeys.clear();
    for (const name of keys.keys()) this.#readKeys.add(name);
  }

  /** Removes what is due, and lists the rest. In a region that is not known to be converted, it passes all keys and converts them. */
  async #pass(): Promise<void> {
    const { bookmark, pace, safePoint } = this.#order;
    const { conversion, garbage } = this.#memory;
    const { hits, limits } = this.#region.steps;
    const { end, start } = transactionalRange(this.#region.view());
    const passesHeads = !conversion.isDone;
    let next = bookmark?.from !== undefined && compareKeys(bookmark.from, start) > 0 ? bookmark.from : start;
    // Nothing is known of the keys that are skipped.
    this.#leavesWork = next !== start;
    let isConverted = next === start;
    const pass = {
      safePoint,
      passesHeads,
      records: limits.recordsPerStretch,
      isListing: () => garbage.state === 'learning',
      onLeft: () => {
        this.#leavesWork = true;
      },
      onLater: (entry: Garbage) => {
        this.#leavesWork = true;
        garbage.noteFound(entry);
      },
      onFormerLayout: () => {
        if (!passesHeads) throw new FormerLayoutMet();
        if (isConverted) garbage.forget();
        isConverted = false;
      },
    };
    const stretch = async (): Promise<Uint8Array> => {
      const removal = new Removal(this.#region, this.#counts);
      const reached = await this.#region.read((snapshot) => passStretch(snapshot, next, { ...pass, removal }));
      await removal.flush();
      return reached ?? end;
    };
    if (!passesHeads) hits.historyPasses += 1;
    if (isConverted) garbage.beginLearning();
    else garbage.forget();
    try {
      while (compareKeys(next, end) < 0) {
        const beganMs = pace.elapsedMs;
        next = await this.#patiently(stretch);
        bookmark?.reached(next);
        if (next !== end && beganMs < restingPassMs) await pace.rest(restPerWork * (pace.elapsedMs - beganMs));
      }
    } catch (error) {
      garbage.forget();
      throw error;
    }
    garbage.endLearning();
    if (isConverted && passesHeads) conversion.noteDone();
  }

  /** Tries again while the region is busy and there is time. No caller would repeat the work that goes on behind the answer. */
  async #patiently<Result>(work: () => Promise<Result>): Promise<Result> {
    const { pace } = this.#order;
    while (true) {
      try {
        return await work();
      } catch (error) {
        const refusal = error instanceof CollectionRefused ? error.regionError : undefined;
        if ((refusal?.serverIsBusy ?? refusal?.outcomeUnknown) === undefined || pace.leftMs < retryMs) throw error;
        await pace.rest(retryMs);
      }
    }
  }

  async #hasLock(): Promise<boolean> {
    const { context, steps } = this.#region;
    const maxRecords = steps.limits.recordsPerStretch;
    let startKey: Uint8Array = new Uint8Array(0);
    while (true) {
      const { locks, regionError, resumeKey } = await steps.findLocks(context, { startKey, limit: 1, maxRecords });
      if (regionError !== undefined) throw new CollectionRefused(regionError);
      if (locks.length > 0 || resumeKey === undefined) return locks.length > 0;
      startKey = resumeKey;
    }
  }
}
