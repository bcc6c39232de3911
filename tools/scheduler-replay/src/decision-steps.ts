import type { OperatorPlan } from '@flotilla/scheduler';
import { CaseFailure, type CaseStep, expectThat, type StatedRegion } from './case-file.ts';
import { type DeciderScope, decide } from './decider.ts';
import { type Decision, decisionOf, isExpected } from './decision.ts';
import { carryOut, type RegionCourse } from './region-course.ts';
import { checkSpread, type SpreadExpectation } from './spread.ts';
import type { StatedCluster } from './stated-cluster.ts';
import { extentOf, rangeOf } from './stated-region.ts';

/** The most operators that one step applies; more is a scheduler that never comes to rest. */
const mostApplied = 10_000;

/** The steps in which deciders are asked: `run`, `runEach`, `runUntilQuiet`, `end`, and a patrol's list of decisions. */
export class DecisionSteps {
  readonly #cluster: StatedCluster;

  constructor(cluster: StatedCluster) {
    this.#cluster = cluster;
  }

  run(step: CaseStep): void {
    const plan = decide(String(step['run']), step as DeciderScope, this.#cluster);
    const [found, after] = typeof plan === 'string' ? [plan, undefined] : this.#judge(plan);
    expectThat(isExpected(step['expect'], found), step['expect'], found);
    if (typeof plan === 'string' || after === undefined) return;
    if (step['then'] === 'apply') this.#apply(plan, after);
    if (step['then'] !== 'start') return;
    const outcome = this.#cluster.core.placement.operators.submit(plan);
    if (outcome.type === 'refused') throw new CaseFailure('an operator that begins', outcome.reason);
  }

  /** Ends the operator of a region, or all. */
  end(which: unknown): void {
    const { operators } = this.#cluster.core.placement;
    const regionIds = which === 'all' ? operators.unended().map(({ operator }) => operator.regionId) : [Number(which)];
    for (const regionId of regionIds) operators.cancelAll(regionId);
  }

  runEach(step: CaseStep): void {
    for (const region of [...this.#cluster.regions.keys()].sort((left, right) => left - right)) {
      const plan = decide(String(step['runEach']), { region }, this.#cluster);
      if (typeof plan !== 'string') this.#apply(plan, this.#judge(plan)[1]);
    }
    checkSpread(step['expect'] as SpreadExpectation, this.#cluster);
  }

  runUntilQuiet(step: CaseStep): void {
    for (let applied = 0; ; applied += 1) {
      const plan = decide(String(step['runUntilQuiet']), step as DeciderScope, this.#cluster);
      if (typeof plan === 'string') break;
      if (applied > mostApplied) throw new CaseFailure('a scheduler that comes to rest', `${applied} operators`);
      this.#apply(plan, this.#judge(plan)[1]);
    }
    checkSpread(step['expect'] as SpreadExpectation, this.#cluster);
  }

  /** Patrols some batches and compares the resulting operators with the expected ones, in any order. */
  patrol(step: CaseStep): void {
    const plans = this.#cluster.core.placement.coordinator.patrol(Number(step['patrol']));
    const found = plans.map((plan) => this.#judge(plan)[0]);
    const expected = (step['expect'] ?? []) as readonly unknown[];
    expectThat(isSameList(expected, found), expected, found);
  }

  #judge(plan: OperatorPlan): [Decision, RegionCourse] {
    const region = this.#cluster.regions.get(plan.regionId) as StatedRegion;
    const after = carryOut(plan, region, this.#cluster.view());
    return [decisionOf(plan, region, after), after];
  }

  #apply(plan: OperatorPlan, after: RegionCourse): void {
    const cluster = this.#cluster;
    const region = cluster.regions.get(plan.regionId) as StatedRegion;
    const target = after.mergedInto === undefined ? undefined : cluster.regions.get(after.mergedInto);
    if (target !== undefined) {
      cluster.regions.delete(region.id);
      cluster.core.placement.regions.delete(region.id);
      const [mine, theirs] = [rangeOf(region), rangeOf(target)];
      const [left, right] = mine.start < theirs.start ? [mine, theirs] : [theirs, mine];
      const [gone, grown] = [extentOf(region), extentOf(target)];
      const extent = { sizeMiB: gone.sizeMiB + grown.sizeMiB, keys: gone.keys + grown.keys };
      cluster.changeRegion({ id: target.id, start: left.start, end: right.end, ...extent });
      return;
    }
    const { voters: peers, learners, incoming, demoting, leader = null, peerIds } = after;
    cluster.changeRegion({ id: region.id, peers, learners, incoming, demoting, leader, peerIds });
  }
}

/** Whether each expectation is met by a decision of its own, and no decision is left. */
function isSameList(expected: readonly unknown[], found: readonly Decision[]): boolean {
  if (expected.length !== found.length) return false;
  const [first, ...others] = expected;
  if (first === undefined) return true;
  return found.some((decision, position) => {
    return isExpected(first, decision) && isSameList(others, found.toSpliced(position, 1));
  });
}
