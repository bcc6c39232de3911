import type { errorpb } from '@flotilla/protocol';
import type { TransactionLimits } from './limits.ts';
import type { RegionKnowledge } from './memory/region-knowledge.ts';
import {
  type CollectableKey,
  deleteCollectable,
  findCollectable,
  unlinkCollectable,
} from './records/collectable-versions.ts';
import type { RecordChange, RecordSnapshot, RegionOutcome, RegionView } from './region-storage.ts';

type Refusal = errorpb.Error | undefined;

/** The region in which versions are collected. */
export interface CollectedRegion {
  view(): RegionOutcome<RegionView>;
  read(work: (snapshot: RecordSnapshot) => Promise<Refusal>): Promise<Refusal>;
  /** Decides and writes changes while the keys are latched. */
  change(keys: readonly Uint8Array[], changesOf: (view: RegionView) => readonly RecordChange[]): Promise<Refusal>;
}

/** A step ends early with this many versions. */
const versionsPerStep = 4_096;

/** Collects the old versions in the regions that a store leads, with one run at a time in each region. */
export class GarbageCollector {
  readonly #knowledge: RegionKnowledge;
  readonly #limits: TransactionLimits;
  readonly #onCollectedKey: () => void;
  readonly #running = new Map<number, { readonly safePoint: bigint; readonly ended: Promise<Refusal> }>();

  constructor(knowledge: RegionKnowledge, limits: TransactionLimits, onCollectedKey: () => void) {
    this.#limits = limits;
    this.#knowledge = knowledge;
    this.#onCollectedKey = onCollectedKey;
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
    const refusal = await region.change([], (view) => {
      const change = this.#knowledge.raiseSafePoint(view, safePoint);
      return change === undefined ? [] : [change];
    });
    if (refusal !== undefined) return refusal;
    const before = region.view();
    if (before.type === 'refused') return before.error;
    // Every write that ends from now on makes the region unclean, this run's too: the next one finds nothing, and leaves it clean.
    const noteUnclean = this.#knowledge.presumeClean(before.value);
    try {
      const error = await region.read((snapshot) =>
        this.#sweep(findCollectable(snapshot, safePoint, noteUnclean), safePoint, region),
      );
      if (error !== undefined) noteUnclean();
      return error;
    } catch (error) {
      noteUnclean();
      throw error;
    }
  }

  async #sweep(found: AsyncIterable<CollectableKey>, safePoint: bigint, region: CollectedRegion): Promise<Refusal> {
    const { collectedKeysPerStep, collectedRecordsPerWrite: changesPerWrite } = this.#limits;
    for await (const step of inSteps(found, collectedKeysPerStep)) {
      const keys = step.map(({ key }) => key);
      let refusal = await region.change(keys, (view) => step.flatMap((one) => unlinkCollectable(one, safePoint, view)));
      // No reader of single keys reaches these records any more, so that they need no latches.
      const deletions = step.flatMap(deleteCollectable);
      for (let from = 0; from < deletions.length && refusal === undefined; from += changesPerWrite) {
        refusal = await region.change([], () => deletions.slice(from, from + changesPerWrite));
      }
      if (refusal !== undefined) return refusal;
      step.forEach(this.#onCollectedKey);
    }
    return undefined;
  }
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
