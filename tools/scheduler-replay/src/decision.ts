import type { OperatorPlan } from '@flotilla/scheduler';
import { isAccepted, type StatedRegion } from './case-file.ts';
import { courseOf, type RegionCourse } from './region-course.ts';

/** The effect of an operator, in the terms of the case format. */
export interface Decision {
  readonly does: string;
  readonly region: number;
  readonly leader: number | null;
  readonly priority: string;
  readonly from?: number;
  readonly to?: number;
  readonly on?: number;
  readonly into?: number;
  readonly stores?: readonly number[];
}

/** Compares a region before and after all steps of an operator. */
export function decisionOf(plan: OperatorPlan, region: StatedRegion, after: RegionCourse): Decision {
  const before = courseOf(region);
  const common = { region: region.id, leader: after.leader ?? null, priority: plan.priority };
  const [was, is] = [membersOf(before), membersOf(after)];
  if (after.mergedInto !== undefined)
    return { ...common, does: 'merge', into: after.mergedInto, stores: is.toSorted() };
  if (before.incoming.length + before.demoting.length > 0 && after.incoming.length + after.demoting.length === 0) {
    return { ...common, does: 'leave-joint' };
  }
  const [gone] = was.filter((storeId) => !is.includes(storeId));
  const [come] = is.filter((storeId) => !was.includes(storeId));
  if (gone !== undefined && come !== undefined) return { ...common, does: 'move-peer', from: gone, to: come };
  if (gone !== undefined) return { ...common, does: 'remove-peer', from: gone };
  if (come !== undefined) return { ...common, does: 'add-peer', to: come };
  const [promoted] = before.learners.filter((storeId) => after.voters.includes(storeId));
  if (promoted !== undefined) return { ...common, does: 'promote', on: promoted };
  return { ...common, does: 'transfer-leader', ...nameLeaders(before, after) };
}

function nameLeaders({ leader: from }: RegionCourse, { leader: to }: RegionCourse): Pick<Decision, 'from' | 'to'> {
  return { ...(from === undefined ? {} : { from }), ...(to === undefined ? {} : { to }) };
}

/** Whether a decision, or its absence, is what a case expects; fields that the case omits may have any value. */
export function isExpected(expected: unknown, found: Decision | 'none' | 'refused'): boolean {
  const wanted = expected as Readonly<Record<string, unknown>> & { readonly anyOf?: readonly unknown[] };
  if (wanted.anyOf !== undefined) return wanted.anyOf.some((each) => isExpected(each, found));
  if (typeof expected === 'string' || typeof found === 'string') return expected === found;
  return Object.entries(wanted).every(([field, value]) => {
    const is = found[field as keyof Decision];
    if (field !== 'stores') return isAccepted(value, is);
    const [left, right] = [value as readonly number[], is as readonly number[]];
    return left.length === right.length && left.every((storeId) => right.includes(storeId));
  });
}

function membersOf({ voters, learners }: RegionCourse): number[] {
  return [...voters, ...learners];
}
