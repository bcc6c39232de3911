import { firstWhere } from '@flotilla/runtime';
import type { ServiceInfo } from '../service-info.ts';

/** An instance that requests can be sent to. */
export interface Member {
  readonly instance: ServiceInfo;
  /** Requests under way, those included that are just being sent. */
  readonly outstanding: number;
}

/** Chooses one of the members that are ready; keeps its place when they come and go. */
export interface MemberPicker {
  /**
   * @param members In the order of their instances' ids; at least one.
   * @param stickyKey The request's sticky key, if it has one.
   */
  pick<M extends Member>(members: readonly M[], stickyKey: string | undefined): M;
}

const defaultWeight = 1;
const maxWeight = 1_000_000;

/** The metadata `weight`, from 0 to 1000000; 1 where there is none or it is no number. */
export function weightOf({ metadata }: ServiceInfo): number {
  const text = metadata['weight']?.trim();
  if (text === undefined || text === '') return defaultWeight;
  const weight = Number(text);
  return weight >= 0 ? Math.min(weight, maxWeight) : defaultWeight;
}

/** The members whose metadata `zone` is this one; all of them if there is none. */
export function nearestOf<M extends Member>(members: readonly M[], zone: string | undefined): readonly M[] {
  const near = zone === undefined ? [] : members.filter(({ instance }) => instance.metadata['zone'] === zone);
  return near.length > 0 ? near : members;
}

/** The index of the first member whose id comes after `id`; the number of members when there is none. */
export function indexAfter(members: readonly Member[], id: string): number {
  return firstWhere(0, members.length, (index) => (members[index] as Member).instance.instanceId > id);
}
