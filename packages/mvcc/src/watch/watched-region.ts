// What reads of changes and feeds both need of a region's leader.
import { errorpb, type kvrpcpb } from '@flotilla/protocol';
import { keyText } from '@flotilla/region';
import { holdsKey } from '@flotilla/txn-format';
import type { NameRange } from '../commits/earliest-changes.ts';
import type { RegionSteps } from '../region-steps.ts';
import type { RegionOutcome, RegionView } from '../region-storage.ts';

const notReady = errorpb.Error.create({
  message: 'the leader has not read its open locks yet',
  serverIsBusy: errorpb.ServerIsBusy.create({ reason: 'locks unknown' }),
});

/** Has the leader follow the region's locks, beginning with those that are there or being written. */
export async function beginWatching(steps: RegionSteps, context: kvrpcpb.Context): Promise<void> {
  const view = await steps.prepared(context);
  if (view.type === 'refused') return;
  const { recent } = steps.knowledge.memory(view.value);
  recent.watchedAtMs = steps.runtime.clock.monotonicMs();
  await recent.followLocks(async () => {
    // The latches are those of the whole store.
    const latched = steps.latches.names().filter((name) => holdsKey(view.value, Buffer.from(name, 'latin1')));
    const found = await steps.findLocks(context, { limit: Number.POSITIVE_INFINITY });
    if (found.regionError !== undefined) return undefined;
    return [
      ...latched.map((name) => [name, 0n] as const),
      ...found.locks.map(({ key, lockVersion }) => [keyText(key), lockVersion] as const),
    ];
  });
}

/** A view of a region whose leader knows the safe point and all open locks. */
export function watchedView(steps: RegionSteps, context: kvrpcpb.Context): RegionOutcome<RegionView> {
  const view = steps.withSafePoint(steps.storage.view(context));
  if (view.type === 'refused' || steps.knowledge.memory(view.value).recent.hasAllLocks) return view;
  return { type: 'refused', error: notReady };
}

/** Whether the leader remembers every commit after a timestamp. */
export function remembers({ knowledge }: RegionSteps, view: RegionView, after: bigint): boolean {
  const { began, recent } = knowledge.memory(view);
  return (
    knowledge.knowsReads(view) && after >= (recent.recalledAfter ?? began) && after >= recent.commits.forgottenUpTo
  );
}

/** The range of a request. */
export function rangeOf({ endKey, startKey }: kvrpcpb.ReadRange): NameRange {
  return { from: keyText(startKey), to: keyText(endKey) };
}
