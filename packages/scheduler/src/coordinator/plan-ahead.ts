import { createSeededRandom } from '@flotilla/runtime';
import type { OperatorStep } from '@flotilla/scheduler-client';
import type { Scheduler } from '../balance/scheduler.ts';
import { unread } from '../checker/notes.ts';
import { checkRegion } from '../checker/region-checkers.ts';
import { changesOf, InfluenceLedger } from '../operator/influence-ledger.ts';
import type { OperatorPlan } from '../operator/operator-plan.ts';
import type { ClusterView, OperatorsUnderWay } from '../view/cluster-view.ts';

/** The result of a dry run. */
export interface Outlook {
  readonly plans: readonly OperatorPlan[];
  /** Whether the dry run stopped at its limit of plans. */
  readonly hasMore: boolean;
}

/** Operators under way with those that are only thought of, which count for the next decision as if they had begun. */
class ImaginedOperators implements OperatorsUnderWay {
  readonly #real: OperatorsUnderWay;
  readonly #regions = new Map<number, readonly OperatorStep[]>();
  readonly #influence = new InfluenceLedger();

  constructor(real: OperatorsUnderWay) {
    this.#real = real;
  }

  imagine(plan: OperatorPlan, { regions }: ClusterView): void {
    for (const { regionId, steps } of [plan, ...(plan.companion === undefined ? [] : [plan.companion])]) {
      this.#regions.set(regionId, steps);
      const region = regions.getById(regionId);
      if (region !== undefined) this.#influence.add(changesOf(steps, region), 1);
    }
  }

  has(regionId: number): boolean {
    return this.#regions.has(regionId) || this.#real.has(regionId);
  }

  /** Limits only say how much is done at once. A limit of 0 still forbids. */
  count(): number {
    return 0;
  }

  unfinishedSteps(regionId: number): readonly OperatorStep[] {
    return this.#regions.get(regionId) ?? this.#real.unfinishedSteps(regionId);
  }

  influenceOn(storeId: number) {
    const [real, imagined] = [this.#real.influenceOn(storeId), this.#influence.on(storeId)];
    return {
      leaderCount: real.leaderCount + imagined.leaderCount,
      leaderSizeMiB: real.leaderSizeMiB + imagined.leaderSizeMiB,
      regionCount: real.regionCount + imagined.regionCount,
      regionSizeMiB: real.regionSizeMiB + imagined.regionSizeMiB,
      arriving: 0,
    };
  }

  isLimitSpent(): boolean {
    return false;
  }
}

/** A dry run leaves out at most so many plans that would be made anyway, and looks no further. */
const mostPlansAnyway = 1_000;

/** The plans that are made for the cluster `changed`, and not for the `present` one. */
export function planAhead(
  { changed, present }: { readonly changed: ClusterView; readonly present: ClusterView },
  schedulers: readonly Scheduler[],
  mostPlans: number,
): Outlook {
  const usual = simulate(present, schedulers).take(mostPlansAnyway).toArray();
  const anyway = Map.groupBy(usual, (plan) => effectOf(plan, present));
  const isCutShort = usual.length === mostPlansAnyway;
  const plans: OperatorPlan[] = [];
  let seen = 0;
  for (const plan of simulate(changed, schedulers)) {
    if (anyway.get(effectOf(plan, changed))?.pop() === undefined) plans.push(plan);
    seen += 1;
    if (plans.length >= mostPlans || (isCutShort && seen === mostPlansAnyway)) return { plans, hasMore: true };
  }
  return { plans, hasMore: false };
}

/** What a plan does, as a text. Balance draws its regions at random, so there only the stores count. */
function effectOf({ kinds, regionId, source, steps }: OperatorPlan, { regions }: ClusterView): string {
  const isTransfer = steps.every(({ type }) => type === 'transferLeader');
  const giver = isTransfer ? regions.getById(regionId)?.leader?.storeId : undefined;
  const effects = steps.map((step) => [step.type, 'peer' in step ? step.peer.storeId : undefined]);
  return JSON.stringify([source, kinds.includes('balance') ? giver : regionId, effects]);
}

/** Runs the checkers and schedulers, one operator after the other, on a cluster in which nothing else changes. Each run draws the same lots. */
function* simulate(view: ClusterView, schedulers: readonly Scheduler[]): Generator<OperatorPlan> {
  const operators = new ImaginedOperators(view.operators);
  const imagined: ClusterView = { ...view, operators, random: createSeededRandom(1) };
  for (const region of view.regions.entries()) {
    const plan = checkRegion(region, imagined);
    if (plan === undefined) continue;
    operators.imagine(plan, view);
    yield plan;
  }
  for (const scheduler of schedulers) {
    for (let plan = scheduler.run(imagined, unread); plan !== undefined; plan = scheduler.run(imagined, unread)) {
      operators.imagine(plan, view);
      yield plan;
    }
  }
}
