import { CancelledError, ClosedError, DeadlineExceededError, InvalidArgumentError } from '@flotilla/client';
import { metapb } from '@flotilla/protocol';
import { Deadline, optionCheck, untilAborted } from '@flotilla/runtime';
import { OperatorClient, type SchedulerClient, SchedulerError } from '@flotilla/scheduler-client';
import type { ClusterAccess } from './cluster-access.ts';

/** What `ready` waits for, and how long. */
export interface ReadyOptions {
  /** The voting replicas that every region must have. Defaults to 1. */
  readonly replicas?: number | undefined;
  /** Gives up waiting. */
  readonly signal?: AbortSignal | undefined;
  /** The whole time of the wait. Defaults to 60,000 ms, since replicas may have to be copied first. */
  readonly timeoutMs?: number | undefined;
}

const checkOptions = optionCheck<ReadyOptions>('ready', { replicas: true, signal: true, timeoutMs: true });
const lookEveryMs = 200;
const regionsPerPage = 256;
/** With so many voters, a region or the scheduler outlasts the loss of one. */
const safeVoters = 3;

/**
 * Resolves when every region has a leader and enough voters, and for three or more replicas the scheduler has three voters too.
 * `closed` aborts when the database closes.
 *
 * @throws {ClientError} `deadlineExceeded` with what is still lacking, `cancelled`, `closed` or `invalidArgument`; {SchedulerError} `denied`.
 */
export async function untilReady(cluster: ClusterAccess, options: ReadyOptions, closed: AbortSignal): Promise<void> {
  checkOptions(options);
  const { replicas = 1, signal: caller, timeoutMs = 60_000 } = options;
  checkReplicas(replicas, cluster);
  if (!(timeoutMs >= 0)) throw new InvalidArgumentError(`timeoutMs must be a number of at least 0; got ${timeoutMs}`);
  const { timers } = cluster.runtime;
  using deadline = new Deadline(cluster.runtime, { signal: caller, timeoutMs, others: [closed] });
  const { signal } = deadline;
  let lastLack = 'the scheduler has not answered';
  try {
    // A leader reports a change of voters before the others have learned of it, so that one good look is not enough.
    for (let goodLooks = 0; ; await timers.sleep(lookEveryMs, signal)) {
      signal.throwIfAborted();
      const lack = await untilAborted(findLack(cluster, replicas, signal), signal);
      goodLooks = lack === undefined ? goodLooks + 1 : 0;
      if (goodLooks === (replicas === 1 ? 1 : 2)) return;
      lastLack = lack ?? 'it has only just become ready';
    }
  } catch (error) {
    if (closed.aborted) throw new ClosedError('the database is closed');
    if (caller?.aborted === true) throw new CancelledError('the caller gave up', { cause: caller.reason });
    if (!signal.aborted) throw error;
    throw new DeadlineExceededError(`the cluster was not ready within ${timeoutMs} ms: ${lastLack}`);
  }
}

function checkReplicas(replicas: number, { schedulerClient }: ClusterAccess): void {
  if (!Number.isInteger(replicas) || replicas < 1) {
    throw new InvalidArgumentError(`replicas must be a whole number of at least 1; got ${replicas}`);
  }
  if (replicas > 1 && schedulerClient.endpoints === undefined) {
    throw new InvalidArgumentError('this database has one replica; open it with listen, so that other nodes can join');
  }
}

/** Says what the cluster lacks; `undefined` when it is ready. */
async function findLack(cluster: ClusterAccess, replicas: number, signal: AbortSignal): Promise<string | undefined> {
  try {
    const lack = await lackOfRegions(cluster.schedulerClient, replicas, signal);
    return lack ?? (replicas < safeVoters ? undefined : await lackOfMembers(cluster, signal));
  } catch (error) {
    if (!(error instanceof SchedulerError) || error.code === 'denied') throw error;
    return error.message;
  }
}

async function lackOfRegions(
  scheduler: SchedulerClient,
  replicas: number,
  signal: AbortSignal,
): Promise<string | undefined> {
  const gap = 'the scheduler does not know all regions yet';
  const noKey: Uint8Array = new Uint8Array(0);
  for (let next = noKey; ; ) {
    const page = await scheduler.scanRegions(next, noKey, regionsPerPage, signal);
    if (page.length === 0) return gap;
    for (const { leader, region } of page) {
      if (Buffer.compare(region.startKey, next) > 0) return gap;
      const voters = region.peers.filter(({ role }) => role === metapb.PeerRole.Voter).length;
      if (voters < replicas) return `region ${region.id} has ${voters} of ${replicas} voting replicas`;
      if (leader === undefined) return `region ${region.id} has no leader`;
      if (region.endKey.length === 0) return undefined;
      next = region.endKey;
    }
  }
}

async function lackOfMembers(
  { runtime, schedulerClient }: ClusterAccess,
  signal: AbortSignal,
): Promise<string | undefined> {
  await using operator = await OperatorClient.connect({ endpoints: schedulerClient.endpoints ?? [], runtime, signal });
  const voters = (await operator.listMembers(signal)).filter(({ isAlive, isVoter }) => isAlive && isVoter).length;
  return voters < safeVoters ? `the scheduler has ${voters} of ${safeVoters} voting members` : undefined;
}
