import { type errorpb, kvrpcpb } from '@flotilla/protocol';
import { laterOf } from '@flotilla/txn-format';
import type { RecordChanges } from '../records/record-changes.ts';
import { recordSafePoint } from '../records/safe-point-record.ts';
import type { RegionSteps } from '../region-steps.ts';
import type { RecordSnapshot, RegionView } from '../region-storage.ts';
import type { RequestScope } from '../request-scope.ts';

const { create } = kvrpcpb.GcResponse;

/** The region has refused a read or a write of a collection. */
export class CollectionRefused extends Error {
  readonly regionError: errorpb.Error;

  constructor(regionError: errorpb.Error) {
    super(regionError.message);
    this.regionError = regionError;
  }
}

/** The region in which versions are collected, for one term of its leader. Every method throws `CollectionRefused` at a refusal. */
export class CollectedRegion {
  readonly steps: RegionSteps;
  readonly context: kvrpcpb.Context;

  constructor(steps: RegionSteps, context: kvrpcpb.Context) {
    this.steps = steps;
    this.context = context;
  }

  view(): RegionView {
    const seen = this.steps.storage.view(this.context);
    if (seen.type === 'refused') throw new CollectionRefused(seen.error);
    return seen.value;
  }

  async read<Result>(work: (snapshot: RecordSnapshot) => Promise<Result>): Promise<Result> {
    let result: Result | undefined;
    const { regionError } = await this.steps.withSnapshot(this, create, async (snapshot) => {
      result = await work(snapshot);
      return create();
    });
    if (regionError !== undefined) throw new CollectionRefused(regionError);
    return result as Result;
  }

  /** Has every replica refuse the snapshots before a safe point. This comes before anything is removed. `beside` runs in the same step. */
  async raiseSafePoint(safePoint: bigint, beside?: (view: RegionView) => void): Promise<void> {
    const { knowledge } = this.steps;
    await this.change([], (changes, view) => {
      beside?.(view);
      const change = recordSafePoint(view, laterOf(knowledge.safePoint(view), safePoint));
      if (change !== undefined) changes.list.push(change);
    });
    knowledge.raiseSafePoint(this.view(), safePoint);
  }

  /** Decides and writes changes while the keys are latched. A full disk refuses those with `addsData`. */
  async change(
    keys: readonly Uint8Array[],
    addChanges: (changes: RecordChanges, view: RegionView, scope: RequestScope) => void,
    addsData = false,
  ): Promise<void> {
    const decide = (scope: RequestScope, view: RegionView) => {
      addChanges(scope.changes, view, scope);
      return create();
    };
    // As a group, the step does not count for the load by which regions are split.
    const step = { keys, decide, addsData, needsSafePoint: true, hasEntered: true };
    const { regionError } = await this.steps.change({ context: this.context }, create, step);
    if (regionError !== undefined) throw new CollectionRefused(regionError);
  }
}
