// A worker that takes a whole bundle deletes only its header. The values stay in bundle/, so that the lease is small, and each value is
// written once. Such a bundle belongs to one record of the lease. It ends as soon as one of its jobs ends, and the jobs that go on then carry their own values.
// Invariant: no record holds the value of a job whose end is committed, so that a purge erases that value.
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
  const withFate = (isWanted: (fate: Fate) => boolean): Set<string> =>
    new Set(
      bundles.filter((place, at): place is string => place !== undefined && isWanted(fateOf(jobs[at] as HeldJob))),
    );
  const ended = [...withFate((fate) => fate !== 'goesOn')];
  const needed = withFate((fate) => fate !== 'done');
  const states = await edit.statesOfBundles(ended.filter((place) => needed.has(place)));
  for (const place of ended) edit.records.delete(prefixOf.bundle + place);
  return jobs.map((job, at) => {
    const all = states.get(bundles[at] ?? '');
    return all === undefined ? job : { ...job, offset: undefined, state: all[job.offset ?? 0] ?? job.state };
  });
}
