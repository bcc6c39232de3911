import { poll, type Runtime, retryPolicies } from '@flotilla/runtime';
import { damageWithoutKeys, deleteMemberDatabase, withMemberDatabaseLocked } from '@flotilla/scheduler';
import { isSchedulerError, memberAddress, OperatorClient, SchedulerError } from '@flotilla/scheduler-client';
import type { Registry } from 'prom-client';
import { ScrapedMetrics } from '../metrics/scraped-metrics.ts';
import type { RememberedMembers } from './remembered-members.ts';

/** A member whose database is damaged, and the way to its cluster. */
export interface MemberRenewalOptions {
  /** The directory of the member's database, which is closed. */
  readonly path: string;
  readonly damage: Error;
  readonly members: RememberedMembers;
  /** The member's cluster, if that is known. */
  readonly clusterId: number | undefined;
  /** Where others reach this process. */
  readonly address: string;
  /** Addresses of other processes of the cluster. */
  readonly endpoints: readonly string[];
  readonly runtime: Runtime;
  readonly signal: AbortSignal;
  /** Called with the reason whenever an attempt has failed and another will follow. */
  readonly onWait: (reason: string) => void;
}

/**
 * Has the other members remove a damaged member, and then deletes its database, so that the process can join as a new member. The
 * removal is an entry of the scheduler's log. So its success proves that a majority has all the state without this member, and of two
 * damaged members among three neither gives up its data. Waits for that majority as long as it takes.
 *
 * @throws {SchedulerError} with code `clusterIdMismatch` or `denied`; rejects with the signal's reason when it aborts.
 */
export async function renewMember(options: MemberRenewalOptions): Promise<void> {
  const { damage, members, path, runtime, signal } = options;
  await withMemberDatabaseLocked(path, async () => {
    await poll(runtime, { policy: retryPolicies.outage, signal }, async () => {
      const obstacle = await removeFormerMember(options).catch((error: unknown) => {
        signal.throwIfAborted();
        if (isSchedulerError(error, 'clusterIdMismatch') || isSchedulerError(error, 'denied')) throw error;
        if (!(error instanceof SchedulerError)) throw error;
        return `the other members of the scheduler have no majority yet (${error.message})`;
      });
      if (obstacle !== undefined) options.onWait(obstacle);
      return obstacle === undefined;
    });
    const count = (members.record.renewal?.count ?? 0) + 1;
    const renewal = { count, atMs: runtime.clock.wallMs(), reason: damageWithoutKeys(damage) };
    await members.update({ memberId: undefined, isIndispensable: undefined, isDiscarding: true, renewal });
    await discard(path, members);
  });
  runtime.logger.warn('the damaged member was removed from the scheduler, and its database was deleted', { path });
}

/** Deletes the closed database of a member that the scheduler has removed, so that the process can run a new member later. */
export function discardMember(path: string, members: RememberedMembers): Promise<void> {
  return withMemberDatabaseLocked(path, async () => {
    await members.update({ memberId: undefined, isIndispensable: undefined, isDiscarding: true, hadMember: true });
    await discard(path, members);
  });
}

/** Finishes the deletion of a member's database that was cut off. */
export async function resumeMemberRenewal(path: string, members: RememberedMembers): Promise<void> {
  if (members.record.isDiscarding === true) await withMemberDatabaseLocked(path, () => discard(path, members));
}

/** Adds the number of renewals to the metrics of a scheduler's process. */
export function registerRenewalCount(registry: Registry, members: RememberedMembers): void {
  new ScrapedMetrics(registry).counter(
    'flotilla_scheduler_renewals_total',
    "Times that this process gave up a damaged database and joined as a new member, in the data directory's life.",
    () => members.record.renewal?.count ?? 0,
  );
}

/** Resolves with `undefined` once the scheduler no longer has the member, and otherwise with what is in the way. */
async function removeFormerMember(options: MemberRenewalOptions): Promise<string | undefined> {
  const { address, clusterId, endpoints, members, runtime, signal } = options;
  await using client = await OperatorClient.connect({
    endpoints,
    runtime,
    signal,
    config: { connectTimeoutMs: 3_000 },
  });
  if (clusterId !== undefined && client.clusterId !== clusterId) {
    const message = `the data belong to cluster ${clusterId}, but the scheduler is that of cluster ${client.clusterId}`;
    throw new SchedulerError('clusterIdMismatch', message);
  }
  for (const { member, isAlive } of await client.listMembers(signal)) {
    if (member === undefined) continue;
    if (member.memberId !== members.record.memberId && memberAddress(member) !== address) continue;
    // If the member stays alive, these data are a copy, and another process runs the member.
    if (isAlive) return `the scheduler has heard from member ${member.memberId} within the last seconds`;
    await client.removeMember(member.memberId, signal);
  }
  return undefined;
}

async function discard(path: string, members: RememberedMembers): Promise<void> {
  await deleteMemberDatabase(path);
  await members.update({ isDiscarding: undefined });
}
