// A purge makes erased data leave the files of all stores. Each step relies on the one before:
//
// 1. The safe point moves, and the locks from before it end, as for any collection of old versions. The rows of dropped indexes go.
// 2. Each region's leader collects its old versions, and then compacts its whole log.
// 3. Each store waits until its replicas have applied those compactions, and rewrites its files.
//
// No step leaves a state behind that would have to be undone, so a purge that has failed is simply run again.
import { refusedError, type StoreChannels } from '@flotilla/client';
import { type ConfinedDependencies, IndexMaintainer, removeRetiredRows } from '@flotilla/collection';
import {
  earliestTimeOfPhysical,
  flotillapb,
  type kvrpcpb,
  type MethodDefinition,
  metapb,
  physicalPartOf,
  timeOfPhysical,
} from '@flotilla/protocol';
import { maxHeldMs, overlap } from '@flotilla/region';
import { assert, hasCode, keepProcessAlive, poll, retry, retryPolicies } from '@flotilla/runtime';
import type { SchedulerClient } from '@flotilla/scheduler-client';
import { CallTime, codecOf, prepareCollection, TransactionError, toTransactionError } from '@flotilla/txn-client';
import { transactionKeyEnd, transactionKeyStart } from '@flotilla/txn-format';
import { confinedDependenciesOf, type TransactionClientOptions, TransactionRunner } from './transaction-runner.ts';
import { leastLifetimeMs } from './version-collection.ts';

const { Purges } = flotillapb;
const transactionalKeys = { startKey: transactionKeyStart, endKey: transactionKeyEnd };
/** For how long a replica may lag behind its leader. */
const lagMs = 60_000;

/** How a purge runs. */
export interface PurgeOptions {
  readonly signal?: AbortSignal | undefined;
  /** Takes the place of the cluster's lifetime of old versions. */
  readonly lifetimeMs?: number | undefined;
  /** Hears that the stores begin to rewrite their files, which is the long step. */
  readonly onRewriting?: (() => void) | undefined;
}

/** What a purge has done. */
export interface PurgeResult {
  /** What collections and transactions have deleted or overwritten before this Unix time is gone. */
  readonly beforeMs: number;
  /** Whether the database's clock has been corrected within the lifetime, so that `beforeMs` may be far too early. */
  readonly wasClockWrong: boolean;
  readonly lifetimeMs: number;
  /** Whether a transaction or a snapshot has kept versions that are past their lifetime. */
  readonly isHeldBack: boolean;
  readonly stores: number;
}

interface Parts {
  readonly deps: ConfinedDependencies;
  readonly channels: StoreChannels;
  readonly schedulerClient: SchedulerClient;
  readonly signal: AbortSignal;
}

/**
 * Removes what is past its lifetime from the files of all stores, with a client of its own.
 *
 * @throws {TransactionError} `unavailable` for a store that does not answer, and `conflict` for anything else that is in the way.
 */
export async function purge(client: TransactionClientOptions, options: PurgeOptions = {}): Promise<PurgeResult> {
  const runner: TransactionRunner<Uint8Array> = new TransactionRunner(
    client,
    codecOf('bytes'),
    new IndexMaintainer(() => runner.deps),
  );
  const { channels } = runner;
  const deps = confinedDependenciesOf(runner);
  const ending = new AbortController();
  const signal = AbortSignal.any([ending.signal, options.signal ?? ending.signal]);
  // The socket of a shared directory keeps no process alive, and a process that runs out of work ends with the code 0.
  const keepAlive = keepProcessAlive(deps.runtime.timers);
  try {
    return await runSteps({ channels, deps, schedulerClient: client.schedulerClient, signal }, options);
  } catch (error) {
    throw toTransactionError(error);
  } finally {
    ending.abort();
    keepAlive.cancel();
    await runner.close();
  }
}

async function runSteps(parts: Parts, options: PurgeOptions): Promise<PurgeResult> {
  const { deps, schedulerClient, signal } = parts;
  const answers = await prepareStores(parts);
  const setting = await schedulerClient.getVersionLifetime?.(signal);
  const lifetimes = setting ? [setting] : answers.map(({ defaultLifetimeMs }) => defaultLifetimeMs);
  const lifetimeMs = options.lifetimeMs ?? Math.max(leastLifetimeMs, ...lifetimes);
  const { due, upTo } = await prepareCollection(deps, schedulerClient, lifetimeMs, signal);
  if (upTo === undefined) throw new TransactionError('conflict', 'nothing is purged while a restore is unfinished');
  // The rows of a dropped index have the fields of entries that were erased since.
  await removeRetiredRows(deps, upTo, signal, (_collection, error) => {
    throw error;
  });
  const regions: flotillapb.PurgedRegion[] = [];
  do regions.push(await purgeRegion(parts, regions.at(-1)?.endKey ?? new Uint8Array(0), upTo));
  while (regions.at(-1)?.endKey.length);
  const id = await new CallTime(deps, { signal }).timestamp(deps.timestamps);
  options.onRewriting?.();
  // The stores are listed again, since one that has joined meanwhile may have been given erased data.
  const { length: stores } = await onAllStores(parts, (store) => purgeFiles(parts, store, { id, regions }));
  const history = (await schedulerClient.getLeadHistory?.(signal)) ?? [];
  const beforeMs = earliestTimeOfPhysical(history, physicalPartOf(upTo));
  const wasClockWrong = beforeMs < timeOfPhysical(history, physicalPartOf(upTo));
  return { beforeMs, wasClockWrong, lifetimeMs, isHeldBack: upTo < due, stores };
}

async function purgeRegion(parts: Parts, key: Uint8Array, upTo: bigint): Promise<flotillapb.PurgedRegion> {
  const { deps, signal } = parts;
  let { region, response } = await askLeader(parts, key, upTo);
  const purged = await poll(deps.runtime, { policy: retryPolicies.call, signal, timeoutMs: lagMs }, async () => {
    if (response.purged === undefined) ({ region, response } = await askLeader(parts, key, upTo));
    return response.purged;
  });
  if (purged !== undefined) return purged;
  throw new TransactionError(
    'unavailable',
    `the replica of region ${region.id} on store ${response.laggingStoreId} lags behind`,
  );
}

/** A collection may take long, and a repeated request joins it. The client waits only while all stores answer. */
async function askLeader(parts: Parts, key: Uint8Array, upTo: bigint) {
  const { deps, signal } = parts;
  const build = (context: kvrpcpb.Context, region: metapb.Region) => ({
    context,
    safePoint: overlap(region, transactionalKeys) ? upTo : 0n,
  });
  const mayRetry = (error: unknown): boolean => hasCode(error, 'deadlineExceeded', 'unavailable');
  return retry(
    deps.runtime,
    { policy: retryPolicies.call, signal, timeoutMs: maxHeldMs, mayRetry },
    async (attempt) => {
      if (attempt > 1) await prepareStores(parts);
      return deps.requests.byClusterKey('purge', key, Purges.purgeRegion, build, { signal, timeoutMs: lagMs });
    },
  );
}

function prepareStores(parts: Parts): Promise<flotillapb.PreparePurgeResponse[]> {
  return onAllStores(parts, (store) => ask(parts, store, Purges.preparePurge, {}));
}

async function purgeFiles(parts: Parts, store: metapb.Store, request: flotillapb.PurgeFilesRequest): Promise<void> {
  await poll(parts.deps.runtime, { policy: retryPolicies.call, signal: parts.signal }, async () => {
    const { failure, isDone } = await ask(parts, store, Purges.purgeFiles, request);
    if (failure !== '')
      throw new TransactionError('conflict', `${nameOf(store)} may still hold erased data: ${failure}`);
    return isDone;
  });
}

/** A store that is down counts until it is removed. */
async function onAllStores<Result>(
  { schedulerClient, signal }: Parts,
  work: (store: metapb.Store) => Promise<Result>,
): Promise<Result[]> {
  const stores = (await schedulerClient.getAllStores(signal)).filter(
    ({ state }) => state !== metapb.StoreState.Tombstone,
  );
  assert(stores.length > 0, 'a cluster has a store');
  return Promise.all(stores.map(work));
}

/** Asks one store until it answers, for as long as a call of the client may take. */
async function ask<Request, Response extends object>(
  { channels, deps, signal }: Parts,
  store: metapb.Store,
  method: MethodDefinition<Request, Response>,
  request: Request,
): Promise<Response> {
  const { timeoutMs } = deps.config;
  let cause: unknown;
  const response = await poll<Response>(deps.runtime, { policy: retryPolicies.call, signal, timeoutMs }, async () => {
    const outcome = await channels.attempt(store.id, method, request, signal, deps.config.requestTimeoutMs);
    if (outcome.type === 'answered') return outcome.response;
    if (outcome.type === 'refused') throw refusedError(nameOf(store), outcome);
    cause = outcome.cause;
    return undefined;
  });
  if (response !== undefined) return response;
  throw new TransactionError('unavailable', `${nameOf(store)} does not answer, and may still hold erased data`, {
    cause,
  });
}

function nameOf({ address, id }: metapb.Store): string {
  return `store ${id} (${address})`;
}
