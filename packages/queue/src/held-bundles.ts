// A worker that takes a whole bundle deletes only its header. The values stay in bundle/, so that the lease is small, and each value is
// written once. Such a bundle belongs to one record of the lease. It ends with its last job, or as soon as one of its jobs has to take its value elsewhere.
import type { QueueEdit } from './queue-edit.ts';
import { type HeldJob, positionAfter, prefixOf } from './queue-records.ts';

/** What a round does with a job of a lease. One that `returns` goes to `due/` or `failed/`. */
export type Fate = 'goesOn' | 'done' | 'returns';

/** A job that was just taken, as its lease lists it. */
export function listed(job: HeldJob): HeldJob {
  const { claim, offset, place, sinceMs, state } = job;
  return offset === undefined ? job : { claim, place, offset, sinceMs, state: { bytes: state.bytes } };
}

/** The place of the bundle that has a held job's state, if one has. */
export function bundleOf({ offset, place }: HeldJob): string | undefined {
  return offset === undefined ? undefined : positionAfter(place, -offset);
}

/** Deletes the bundles of a lease that end. Resolves with the lease's jobs, which carry their values where they still need them. */
export async function endBundles(
  edit: QueueEdit,
  jobs: readonly HeldJob[],
  fateOf: (job: HeldJob) => Fate,
): Promise<readonly HeldJob[]> {
  const bundles = jobs.map(bundleOf);
  const withFate = (fate: Fate): Set<string> =>
    new Set(
      bundles.filter((place, at): place is string => place !== undefined && fateOf(jobs[at] as HeldJob) === fate),
    );
  const goingOn = withFate('goesOn');
  const opened = withFate('returns');
  const states = await edit.statesOfBundles([...opened]);
  for (const place of new Set([...withFate('done'), ...opened])) {
    if (opened.has(place) || !goingOn.has(place)) edit.records.delete(prefixOf.bundle + place);
  }
  return jobs.map((job, at) => {
    const all = states.get(bundles[at] ?? '');
    return all === undefined ? job : { ...job, offset: undefined, state: all[job.offset ?? 0] ?? job.state };
  });
}
