import { kvrpcpb } from '@flotilla/protocol';
import { contextOf, type RegionSteps } from '../region-steps.ts';
import type { RegionView } from '../region-storage.ts';
import type { TransactionCounts } from '../transaction-stats.ts';
import { CollectedRegion, CollectionRefused } from './collected-region.ts';
import { Pace } from './pace.ts';
import { type CollectionBookmark, type CollectionOrder, RegionCollection } from './region-collection.ts';

/** A day, which any timer can wait. */
const maxSpreadMs = 86_400_000;

interface Run {
  readonly safePoint: bigint;
  readonly pace: Pace;
  readonly isComplete: boolean;
  /** Settles when the run has ended, or goes on in the background. */
  readonly answered: Promise<void>;
  /** Never rejects. */
  readonly ended: Promise<void>;
  isInBackground: boolean;
  isSuperseded: boolean;
}

/** Answers the requests to collect the old versions of the regions that a store leads, with one run at a time in each region. */
export class GarbageCollector {
  bookmark: CollectionBookmark | undefined;
  readonly #steps: RegionSteps;
  readonly #counts: TransactionCounts;
  readonly #running = new Map<number, Run>();

  constructor(steps: RegionSteps, counts: TransactionCounts) {
    this.#steps = steps;
    this.#counts = counts;
  }

  /** Whether the region is known to have no lock and nothing to collect. */
  isClean(view: RegionView): boolean {
    return !this.#running.has(view.regionId) && this.#steps.knowledge.isClean(view);
  }

  /** With `isComplete` the request relies on no run that may skip keys or go on behind its answer. It must not have `spreadMs` then. */
  async collect(request: kvrpcpb.GcRequest, isComplete = false): Promise<kvrpcpb.GcResponse> {
    const { create } = kvrpcpb.GcResponse;
    const seen = this.#steps.enter(request, {});
    if (seen.type === 'refused') return create({ regionError: seen.error });
    // A run ends with its term, since another leader may move or collect what the run has found.
    const region = new CollectedRegion(this.#steps, { ...contextOf(request), term: seen.value.term });
    try {
      await this.#join(request, region, isComplete);
      return create();
    } catch (error) {
      if (error instanceof CollectionRefused) return create({ regionError: error.regionError });
      throw error;
    }
  }

  close(): void {
    for (const run of this.#running.values()) {
      run.isSuperseded = true;
      run.pace.hurry();
    }
  }

  /** A run may take longer than its caller waits for an answer; the repeated request joins the one under way. A run in the background gives way. */
  async #join(request: kvrpcpb.GcRequest, region: CollectedRegion, isComplete: boolean): Promise<void> {
    const { regionId } = region.context;
    for (let run = this.#running.get(regionId); run !== undefined; run = this.#running.get(regionId)) {
      run.isSuperseded ||= run.isInBackground;
      if (run.isInBackground || !request.spreadMs) run.pace.hurry();
      if (run.isInBackground || (isComplete && !run.isComplete)) await run.ended;
      else if (run.safePoint >= request.safePoint) return run.answered;
      else await run.answered.catch(() => {});
    }
    return this.#begin(request, region, isComplete);
  }

  #begin(
    { convertedUpTo, safePoint, spreadMs = 0 }: kvrpcpb.GcRequest,
    region: CollectedRegion,
    isComplete: boolean,
  ): Promise<void> {
    const { regionId } = region.context;
    const { runtime } = this.#steps;
    const pace = new Pace(runtime, Math.min(spreadMs, maxSpreadMs));
    let onSpreading = (): void => {};
    const spreading = new Promise<void>((resolve) => {
      onSpreading = () => {
        run.isInBackground = true;
        resolve();
      };
    });
    const bookmark = isComplete ? undefined : this.bookmark;
    const order = { safePoint, pace, bookmark, isSuperseded: () => run.isSuperseded, onSpreading };
    const running = this.#run(region, order, convertedUpTo).finally(() => this.#running.delete(regionId));
    const answered = Promise.race([running, spreading]);
    const ended = running.catch((error: unknown) => {
      if (run.isInBackground && !run.isSuperseded && !(error instanceof CollectionRefused))
        runtime.logger.warn('old versions could not be collected; trying again later', { regionId, error });
    });
    const run: Run = { safePoint, pace, isComplete, answered, ended, isInBackground: false, isSuperseded: false };
    this.#running.set(regionId, run);
    return answered;
  }

  async #run(region: CollectedRegion, order: CollectionOrder, convertedUpTo: Uint8Array | undefined): Promise<void> {
    const { knowledge } = this.#steps;
    await region.raiseSafePoint(order.safePoint, (view) => {
      if (convertedUpTo !== undefined) knowledge.memory(view).conversion.inherit(convertedUpTo);
    });
    const view = region.view();
    // Every write that ends from now on makes the region unclean, this run's too: the next one finds nothing, and leaves it clean.
    const noteUnclean = knowledge.assumeClean(view);
    let isClean = false;
    try {
      isClean = await new RegionCollection(region, order, this.#counts).run();
    } finally {
      if (!isClean) noteUnclean();
    }
  }
}
