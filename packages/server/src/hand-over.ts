import { flotillapb } from '@flotilla/protocol';
import type { RaftStore } from '@flotilla/raftstore';
import { Deadline, type Runtime, untilAborted } from '@flotilla/runtime';
import type { SchedulerHost } from './scheduler/scheduler-host.ts';

/** What a node may be in charge of. */
export interface NodeDuties {
  readonly store: RaftStore;
  readonly host: Pick<SchedulerHost, 'member'>;
  readonly archive: { finish(timeoutMs: number): Promise<void> };
}

/**
 * A node that has handed something over serves this much longer. Busy callers and the new leaders then learn from its refusals where to go,
 * and not from a broken connection, after which they would pause.
 */
const redirectingMs = 400;

/** Resolves when a node may close its ports, with whether the time was enough. The scheduler goes before the regions, whose new leaders need its timestamps at once. */
export async function handOver(
  { archive, host, store }: NodeDuties,
  runtime: Runtime,
  timeoutMs: number,
  signal?: AbortSignal,
): Promise<boolean> {
  using deadline = new Deadline(runtime, { signal, timeoutMs });
  const settling = store.settleMachines?.(deadline.signal);
  if (settling !== undefined) await settling;
  store.announceStop?.();
  // This node may be the last, or the only one.
  await untilAborted(archive.finish(timeoutMs / 3), signal).catch(() => {});
  const leaderships = (): number =>
    store.status().filter(({ role }) => role === flotillapb.RaftRole.Leader).length + (host.member?.core ? 1 : 0);
  const before = leaderships();
  await host.member?.handOver(deadline.signal);
  await store.transferLeadershipAway(deadline.signal);
  const isCutShort = deadline.signal.aborted && store.status().some(hasHeirs);
  if (leaderships() < before) await runtime.timers.sleep(redirectingMs, deadline.signal).catch(() => {});
  return !isCutShort;
}

function hasHeirs({ region, role }: flotillapb.RegionStatus): boolean {
  return role === flotillapb.RaftRole.Leader && (region?.peers.length ?? 0) > 1;
}
