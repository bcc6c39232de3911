import type { errorpb } from '@flotilla/protocol';
import { compareKeys } from '@flotilla/region';
import { keyAfterVersions, laterOf, maxTimestamp } from '@flotilla/txn-format';
import type { TransactionLimits } from './limits.ts';
import type { RegionKnowledge } from './memory/region-knowledge.ts';
import {
  type CollectableKey,
  type CollectingPass,
  deleteCollectable,
  findCollectable,
  unlinkCollectable,
} from './records/collectable-versions.ts';
import { KeyVersions } from './records/key-versions.ts';
import { transactionalRange } from './records/key-walk.ts';
import type { RecordChanges } from './records/record-changes.ts';
import { recordSafePoint } from './records/safe-point-record.ts';
import type { RecordSnapshot, RegionOutcome, RegionView } from './region-storage.ts';
import { scanLocks } from './steps/scan-locks.ts';
import type { ShortcutHits, TransactionCounts } from './transaction-figures.ts';

type Refusal = errorpb.Error | undefined;

/** The region in which versions are collected. */
export interface CollectedRegion {
  view(): RegionOutcome<RegionView>;
  /** Resolves once the writes that are under way have ended. */
  writesEnded(): Promise<void>;
  read(work: (snapshot: RecordSnapshot) => Promise<Refusal>): Promise<Refusal>;
  /** Decides and writes changes while the keys are latched. A full disk refuses those with `addsData`. */
  change(
    keys: readonly Uint8Array[],
    addChanges: (changes: RecordChanges, view: RegionView) => void,
    addsData?: boolean,
  ): Promise<Refusal>;
}

/** Carries a collection over several processes of a store that is alone. Its regions are collected in the order of their keys. */
export interface CollectionBookmark {
  /** The key of the cluster before which earlier processes have collected. */
  readonly from: Uint8Array | undefined;
  /** Hears that all keys before this one are done. */
  reached(clusterKey: Uint8Array): void;
}

/** A step ends early with this many versions. */
const versionsPerStep = 4_096;
/** A snapshot keeps in memory all that the run changes or deletes. So the run takes a new one after this many keys and versions. */
const recordsPerSnapshot = 4_096;

/**
 * Collects the old versions in the regions that a store leads, with one run at a time in each region. A leader's runs pass all keys, and convert
 * those of the former layout, until one has met none. Later runs pass the history alone. Each key is converted by a single command, so that
 * a run may end anywhere.
 */
export class GarbageCollector {
  bookmark: CollectionBookmark | undefined;
  readonly #knowledge: RegionKnowledge;
  readonly #limits: TransactionLimits;
  readonly #counts: TransactionCounts;
  readonly #hits: ShortcutHits;
  readonly #running = new Map<number, { readonly safePoint: bigint; readonly ended: Promise<Refusal> }>();

  constructor(knowledge: RegionKnowledge, limits: TransactionLimits, counts: TransactionCounts, hits: ShortcutHits) {
    this.#limits = limits;
    this.#knowledge = knowledge;
    this.#counts = counts;
    this.#hits = hits;
  }

  /** Whether the region is known to have no lock and nothing to collect. */
  isClean(view: RegionView): boolean {
    return !this.#running.has(view.regionId) && this.#knowledge.isClean(view);
  }

  /** A run may take longer than its caller waits for an answer; the repeated request joins the one under way. */
  run(regionId: number, safePoint: bigint, region: CollectedRegion): Promise<Refusal> {
    const running = this.#running.get(regionId);
    if (running !== undefined) {
      const again = () => this.run(regionId, safePoint, region);
      return running.safePoint >= safePoint ? running.ended : running.ended.then(again, again);
    }
    const ended = this.#collect(safePoint, region).finally(() => this.#running.delete(regionId));
    this.#running.set(regionId, { safePoint, ended });
    return ended;
  }

  async #collect(safePoint: bigint, region: CollectedRegion): Promise<Refusal> {
    const refusal = await region.change([], (changes, view) => {
      const change = recordSafePoint(view, laterOf(this.#knowledge.safePoint(view), safePoint));
      if (change !== undefined) changes.list.push(change);
    });
    if (refusal !== undefined) return refusal;
    const before = region.view();
    if (before.type === 'refused') return before.error;
    this.#knowledge.raiseSafePoint(before.value, safePoint);
    // Every write that ends from now on makes the region unclean, this run's too: the next one finds nothing, and leaves it clean.
    const noteUnclean = this.#knowledge.presumeClean(before.value);
    const memory = this.#knowledge.memory(before.value);
    const converts = this.#knowledge.features.allows('historyFamily');
    let isConverted = converts;
    const onFormerLayout = (): void => {
      isConverted = false;
    };
    const pass = { safePoint, passesHeads: !memory.isConverted, converts, onLeft: noteUnclean, onFormerLayout };
    if (memory.isConverted) this.#hits.historyPasses += 1;
    try {
      // A write that was decided before the new layout was allowed brings the former layout, and the pass has to meet it.
      if (converts && pass.passesHeads) await region.writesEnded();
      const error = await this.#pass(pass, region);
      if (error !== undefined) noteUnclean();
      else memory.isConverted = isConverted;
      return error;
    } catch (error) {
      noteUnclean();
      throw error;
    }
  }

  async #pass(pass: CollectingPass, region: CollectedRegion): Promise<Refusal> {
    if (this.bookmark !== undefined && pass.passesHeads) return this.#passInStretches(pass, region, this.bookmark);
    const place: { next: Uint8Array | undefined } = { next: undefined };
    do {
      const from = place.next;
      place.next = undefined;
      const refusal = await region.read(async (snapshot) => {
        // The locks of a clean region are not looked for.
        if (from === undefined && (await hasLock(snapshot))) pass.onLeft();
        return this.#sweep(findCollectable(snapshot, pass, from), pass.safePoint, region, place);
      });
      if (refusal !== undefined) return refusal;
    } while (place.next !== undefined);
    return undefined;
  }

  /** As `#pass`, from the bookmark on. A snapshot also ends after many keys without garbage, so that the bookmark keeps moving. */
  async #passInStretches(
    pass: CollectingPass,
    region: CollectedRegion,
    bookmark: CollectionBookmark,
  ): Promise<Refusal> {
    const place = { next: bookmark.from };
    let isFirst = true;
    const stretch = async (snapshot: RecordSnapshot): Promise<Refusal> => {
      const { end, start } = transactionalRange(snapshot);
      const from = place.next !== undefined && compareKeys(place.next, start) > 0 ? place.next : start;
      place.next = undefined;
      // Nothing is known of the keys that are skipped.
      if (isFirst && from !== start) pass.onFormerLayout();
      if (isFirst && (from !== start || (await hasLock(snapshot)))) pass.onLeft();
      isFirst = false;
      if (compareKeys(from, end) >= 0) return undefined;
      let keys = 0;
      const endsBefore = (clusterKey: Uint8Array): boolean => {
        if (++keys <= recordsPerSnapshot) return false;
        place.next = Uint8Array.from(clusterKey);
        return true;
      };
      const found = findCollectable(snapshot, { ...pass, endsBefore }, from);
      const error = await this.#sweep(found, pass.safePoint, region, place);
      if (error === undefined) bookmark.reached(place.next ?? end);
      return error;
    };
    let error: Refusal;
    do error = await region.read(stretch);
    while (error === undefined && place.next !== undefined);
    return error;
  }

  /** Collects what one snapshot shows. If that is much, it ends early, and sets the `place` at which the next snapshot goes on. */
  async #sweep(
    found: AsyncIterable<CollectableKey>,
    safePoint: bigint,
    region: CollectedRegion,
    place: { next: Uint8Array | undefined },
  ): Promise<Refusal> {
    let mayPromote = true;
    let records = 0;
    for await (const step of inSteps(found, this.#limits.collectedKeysPerStep)) {
      const withGarbage = step.filter(({ hasGarbage }) => hasGarbage);
      const refusal = await this.#remove(withGarbage, safePoint, region);
      if (refusal !== undefined) return refusal;
      const promotable = step.filter(({ promotableFrom }) => promotableFrom !== undefined);
      // A full disk refuses this, and needs the collection to go on.
      if (mayPromote) mayPromote = await this.#promote(promotable, region);
      for (const { collectable } of step) records += 1 + collectable.length;
      if (records < recordsPerSnapshot) continue;
      place.next = keyAfterVersions((step.at(-1) as CollectableKey).clusterKey);
      break;
    }
    return undefined;
  }

  async #remove(step: readonly CollectableKey[], safePoint: bigint, region: CollectedRegion): Promise<Refusal> {
    if (step.length === 0) return undefined;
    const changesPerWrite = this.#limits.collectedRecordsPerWrite;
    let refusal = await region.change(
      step.map(({ key }) => key),
      (changes, view) => {
        for (const one of step) {
          const isLocked = () => view.get('lock', one.clusterKey) !== undefined;
          unlinkCollectable(one, { safePoint, isLocked }, this.#versionsOf(one, view), changes);
        }
      },
    );
    // No reader from the safe point on reaches these records any more, so that they need no latches.
    const deletions = step.flatMap(deleteCollectable);
    for (let from = 0; from < deletions.length && refusal === undefined; from += changesPerWrite) {
      refusal = await region.change([], ({ list }) => list.push(...deletions.slice(from, from + changesPerWrite)));
    }
    if (refusal === undefined) this.#counts.add('collectedKeys', step.length);
    return refusal;
  }

  /** Returns whether the region has taken the step. */
  async #promote(step: readonly CollectableKey[], region: CollectedRegion): Promise<boolean> {
    if (step.length === 0) return true;
    const promote = (changes: RecordChanges, view: RegionView): void => {
      for (const one of step) this.#versionsOf(one, view).promote(changes);
    };
    const keys = step.map(({ key }) => key);
    if ((await region.change(keys, promote, true)) !== undefined) return false;
    this.#counts.add('convertedKeys', step.filter(({ promotableFrom }) => promotableFrom === 'write').length);
    return true;
  }

  #versionsOf({ key }: CollectableKey, view: RegionView): KeyVersions {
    return new KeyVersions(key, view, { hasHistoryFamily: this.#knowledge.features.allows('historyFamily') });
  }
}

async function hasLock(snapshot: RecordSnapshot): Promise<boolean> {
  return (await scanLocks(snapshot, { maxVersion: maxTimestamp, limit: 1 })).locks.length > 0;
}

async function* inSteps(
  found: AsyncIterable<CollectableKey>,
  keysPerStep: number,
): AsyncGenerator<readonly CollectableKey[]> {
  let step: CollectableKey[] = [];
  let versions = 0;
  for await (const one of found) {
    step.push(one);
    versions += one.collectable.length;
    if (step.length < keysPerStep && versions < versionsPerStep) continue;
    yield step;
    step = [];
    versions = 0;
  }
  if (step.length > 0) yield step;
}
