// A worker that takes a whole bundle deletes only its head. The values stay in bundle/, so that the lease is small, and each value is
// written once. Such a bundle belongs to the lease. It ends with its last job, or as soon as one of its jobs has to take its value elsewhere.
import type { QueueEdit } from './queue-edit.ts';
import { type HeldJob, positionAfter, prefixOf } from './queue-records.ts';

/** What a round does with a job of a lease. One that `returns` goes to `due/` or `failed/`. */
export type Fate = 'goesOn' | 'done' | 'returns';

/** A job that was just taken, as its lease lists it. */
export function listed(job: HeldJob): HeldJob {
  const { claim, offset, place, state } = job;
  return offset === undefined ? job : { claim, place, offset, state: { bytes: state.bytes } };
}

/** Deletes the bundles of a lease that end. Resolves with the lease's jobs, which carry their values where they still need them. */
export async function endBundles(
  edit: QueueEdit,
  jobs: readonly HeldJob[],
  fateOf: (job: HeldJob) => Fate,
): Promise<readonly HeldJob[]> {
  const bundles = jobs.map(({ offset, place }) => (offset === undefined ? undefined : positionAfter(place, -offset)));
  const withFate = (fate: Fate): Set<string> =>
    new Set(
      bundles.filter((place, at): place is string => place !== undefined && fateOf(jobs[at] as HeldJob) === fate),
    );
  const [goingOn, opened] = [withFate('goesOn'), withFate('returns')];
  const states = await edit.statesOfBundles([...opened]);
  for (const place of new Set([...withFate('done'), ...opened])) {
    if (opened.has(place) || !goingOn.has(place)) edit.records.delete(prefixOf.bundle + place);
  }
  return jobs.map((job, at) => {
    const all = states.get(bundles[at] ?? '');
    return all === undefined ? job : { claim: job.claim, place: job.place, state: all[job.offset ?? 0] ?? job.state };
  });
}
