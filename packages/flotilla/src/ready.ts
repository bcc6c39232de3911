import { inspect } from 'node:util';
import {
  CancelledError,
  ClosedError,
  DeadlineExceededError,
  InvalidArgumentError,
  optionCheck,
  type RawClient,
  UnavailableError,
} from '@flotilla/client';
import { metapb } from '@flotilla/protocol';
import { Deadline, type Milliseconds, poll, retryPolicies, untilAborted } from '@flotilla/runtime';
import {
  gatherToleranceFacts,
  judgeTolerance,
  lossesSurvivedBy,
  OperatorClient,
  type SchedulerClient,
  SchedulerError,
} from '@flotilla/scheduler-client';
import { type ClusterAccess, linkedRuntime } from './cluster-access.ts';
import { warnWhileWaiting } from './wait-warnings.ts';

/** What `ready` waits for, and how long. */
export interface ReadyOptions {
  /** The voting replicas that every region must have. With 3 the cluster must tolerate one loss, with 5 two. Defaults to 1. */
  readonly replicas?: number | undefined;
  /** Gives up waiting. */
  readonly signal?: AbortSignal | undefined;
  /** The whole time of the wait. Defaults to 60,000 ms, since replicas may have to be copied first. */
  readonly timeoutMs?: Milliseconds | undefined;
}

/** The parts of a database that `ready` uses. */
export interface ReadyParts {
  readonly client: Pick<RawClient, 'storeReports'>;
  readonly cluster: ClusterAccess;
  /** Aborts when the database closes. */
  readonly closed: AbortSignal;
}

/** Gives the client that all looks of one wait share. */
type ReachOperators = (endpoints: readonly string[]) => Promise<OperatorClient>;

const checkOptions = optionCheck<ReadyOptions>('ready', { replicas: true, signal: true, timeoutMs: true });
const regionsPerPage = 256;

/**
 * Resolves when every region has a leader and enough voters, the cluster tolerates the loss of a minority of that many, and its founding is over.
 *
 * @throws {ClientError} `deadlineExceeded` with what is still lacking, `cancelled`, `closed` or `invalidArgument`; {SchedulerError} `denied`.
 */
export async function untilReady(parts: ReadyParts, given: ReadyOptions): Promise<void> {
  const { closed, cluster } = parts;
  const options = checkOptions(given);
  const { replicas = 1, signal: caller, timeoutMs = 60_000 } = options;
  checkReplicas(replicas, cluster);
  if (!(timeoutMs >= 0))
    throw new InvalidArgumentError(`timeoutMs must be a number of at least 0; got ${inspect(timeoutMs)}`);
  using deadline = new Deadline(cluster.runtime, { signal: caller, timeoutMs, others: [closed] });
  const { signal } = deadline;
  let lastLack = 'the scheduler has not answered';
  using _warnings = warnWhileWaiting(
    cluster.runtime.timers,
    signal,
    () => `The database waits for its cluster: ${lastLack}`,
  );
  let operators: OperatorClient | undefined;
  const reach: ReachOperators = async (endpoints) => {
    operators ??= await OperatorClient.connect({
      endpoints,
      runtime: linkedRuntime(cluster),
      signal,
    });
    return operators;
  };
  try {
    await poll(cluster.runtime, { policy: retryPolicies.change, signal }, async () => {
      signal.throwIfAborted();
      const lack = await untilAborted(findLack(parts, reach, replicas, signal), signal);
      lastLack = lack ?? lastLack;
      return lack === undefined;
    });
  } catch (error) {
    if (closed.aborted) throw new ClosedError('the database is closed');
    if (caller?.aborted === true) throw new CancelledError('the caller gave up', { cause: caller.reason });
    if (!signal.aborted) throw error;
    throw new DeadlineExceededError(`the cluster was not ready within ${timeoutMs} ms: ${lastLack}`);
  } finally {
    await operators?.close();
  }
}

function checkReplicas(replicas: number, { routes, schedulerClient }: ClusterAccess): void {
  if (!Number.isInteger(replicas) || replicas < 1) {
    throw new InvalidArgumentError(`replicas must be a whole number of at least 1; got ${inspect(replicas)}`);
  }
  if (replicas > 1 && schedulerClient.endpoints === undefined && routes?.localStore !== undefined) {
    throw new InvalidArgumentError('this database has one replica; open it with listen, so that other nodes can join');
  }
}

/** Says what the cluster lacks; `undefined` when it is ready. */
async function findLack(
  parts: ReadyParts,
  reach: ReachOperators,
  replicas: number,
  signal: AbortSignal,
): Promise<string | undefined> {
  try {
    const lack = await lackOfRegions(parts.cluster.schedulerClient, replicas, signal);
    return lack ?? (await lackOfSafety(parts, reach, lossesSurvivedBy(replicas), signal));
  } catch (error) {
    const isRefusal = error instanceof SchedulerError ? error.code !== 'denied' : error instanceof UnavailableError;
    if (!isRefusal) throw error;
    return (error as Error).message;
  }
}

/** Asks about `losses` only if there are any, because that takes the permission `monitor`. */
async function lackOfSafety(
  { client, cluster }: ReadyParts,
  reach: ReachOperators,
  losses: number,
  signal: AbortSignal,
): Promise<string | undefined> {
  const runtime = linkedRuntime(cluster);
  const { clusterId, endpoints } = cluster.schedulerClient;
  if (endpoints === undefined) return undefined;
  const operators = await reach(endpoints);
  const { foundingNodes = 0 } = await operators.getMembers(signal);
  if (foundingNodes > 0) return `the new cluster of ${foundingNodes} nodes is not replicated yet`;
  if (losses === 0) return undefined;
  const askStores = () => client.storeReports({ signal });
  const { reason, tolerates } = judgeTolerance(
    await gatherToleranceFacts({ askStores, clusterId, operators, runtime, signal }),
  );
  return tolerates < losses ? reason : undefined;
}

async function lackOfRegions(
  scheduler: SchedulerClient,
  replicas: number,
  signal: AbortSignal,
): Promise<string | undefined> {
  const gap = 'the scheduler does not know all regions yet';
  const noKey: Uint8Array = new Uint8Array(0);
  for (let next = noKey; ;) {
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
