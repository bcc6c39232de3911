import { createSystemTimers, repeat } from '@flotilla/runtime';
import { memberAddress } from '../member-address.ts';
import type { MemberList, SchedulerEndpoints } from './scheduler-endpoints.ts';

/** The dependencies of refreshing the member list. */
export interface MemberRefreshOptions {
  readonly endpoints: SchedulerEndpoints;
  /** Asks one address for the members. Resolves with `undefined` unless a process of the right cluster answers. */
  readonly ask: (address: string) => Promise<MemberList | undefined>;
  /** Called after a round in which no process of the cluster has answered. */
  readonly onSilence?: (() => void) | undefined;
  readonly intervalMs: number;
  /** Ends the refreshing. */
  readonly signal: AbortSignal;
}

/** A scheduler with fewer members than this takes the next node that joins, and may lose its first member soon after. */
const fullMemberCount = 3;
/** How much more often such a scheduler is asked. */
const growingSpeedup = 5;

/**
 * Keeps the member list up to date until the signal aborts. A client whose regions are cached may not call the scheduler for days, and
 * could not learn of new members once all those that it knows are gone.
 */
export async function followMembers(options: MemberRefreshOptions): Promise<void> {
  const { endpoints, intervalMs, signal } = options;
  // An idle client does not keep its process alive.
  const timers = createSystemTimers({ unref: true });
  const pauseMs = (): number => (endpoints.memberCount < fullMemberCount ? intervalMs / growingSpeedup : intervalMs);
  await repeat({ timers }, { firstPauseMs: pauseMs(), pauseMs, signal }, () => refreshMembers(options));
}

/** Asks the known addresses in turn until the leader answers, and moves calls away from an address that does not answer. */
async function refreshMembers({ ask, endpoints, onSilence, signal }: MemberRefreshOptions): Promise<void> {
  const asked = new Set<string>();
  const silent = new Set<string>();
  let address: string | undefined = endpoints.current;
  while (address !== undefined && !signal.aborted) {
    asked.add(address);
    const list: MemberList | undefined = await ask(address);
    if (list === undefined) silent.add(address);
    else {
      const isLeader = endpoints.learn(address, list);
      if (isLeader || silent.has(endpoints.current)) endpoints.use(address);
      if (isLeader || list.members.length <= 1) return;
    }
    const leader: string | undefined = list?.leader && memberAddress(list.leader);
    address = [leader, ...endpoints.candidates].find((next) => next !== undefined && !asked.has(next));
  }
  if (silent.size === asked.size && !signal.aborted) onSilence?.();
}
