import { createRawClient, resolveRawClientConfig } from '@flotilla/client';
import { type ClusterReach, createRoutes, prepareRoutes } from '@flotilla/client/routing';
import { coordinatorOver, type SessionList } from '@flotilla/coordination';
import { MachineCaller } from '@flotilla/coordination/program-machine';
import { CloseWaits, type Milliseconds } from '@flotilla/runtime';
import { createTransactionClient, homeOf, refusalInClosure, type TransactionClient } from '@flotilla/transaction';
import { Database, type DatabaseParts } from './database.ts';
import type { ObserveOptions } from './observe-options.ts';

/** How long the calls of a database may wait when it has more work than it can do. */
export interface WaitOption {
  /**
   * The longest that a call waits for its turn, in milliseconds. It then rejects with the code `unavailable` and `reason: 'overloaded'`.
   * Unless given, the calls of a burst may wait for most of their timeout.
   */
  readonly maxWaitMs?: Milliseconds | undefined;
}

/** What differs between the databases of `connect` and `open`. */
export interface DatabasePlan extends WaitOption {
  /** The default timeout of calls. */
  readonly timeoutMs: number;
  readonly observe?: ObserveOptions | undefined;
  /** The scheduler's addresses, for a cluster that is reached over the network alone. */
  readonly schedulers?: readonly string[] | undefined;
  /** Called with each client of transactions when it has been made. */
  readonly onTransact?: ((client: TransactionClient<unknown>) => void) | undefined;
  /** The metrics of a store that no node serves. */
  readonly storeMetrics?: DatabaseParts['storeMetrics'];
  /** The list of a directory that this process has alone. */
  readonly sessions?: SessionList | undefined;
  /** Closes what `reach` names, after all clients. */
  readonly close: DatabaseParts['close'];
}

/** A database whose clients of raw keys, transactions and coordination share one cache of regions and one connection to each store. */
export function databaseOver(
  reach: ClusterReach,
  { close, maxWaitMs, observe, onTransact, schedulers, sessions, storeMetrics, timeoutMs }: DatabasePlan,
): Database {
  const { runtime, schedulerClient } = reach;
  const config = resolveRawClientConfig({ requestTimeoutMs: timeoutMs, maxWaitMs });
  const routes = createRoutes({ ...reach, config });
  if (schedulers !== undefined) prepareRoutes(routes, schedulerClient);
  const shared = { runtime, schedulerClient, routes };
  const closeWaits = new CloseWaits(runtime, warnOfClose);
  const checkConfigWrite = (): void => {
    const refusal = refusalInClosure(homeOf(shared), 'a write of db.config');
    if (refusal !== undefined) throw refusal;
  };
  return new Database({
    client: createRawClient({ ...shared, config }),
    transact(encoding) {
      const client = createTransactionClient({
        ...shared,
        closeWaits,
        encoding,
        config: { timeoutMs },
        routing: { maxWaitMs },
      });
      onTransact?.(client);
      return client;
    },
    coordinate: () =>
      coordinatorOver({ ...shared, checkConfigWrite, closeWaits, maxWaitMs, schedulers, sessions, timeoutMs }),
    callMachines: () => new MachineCaller({ ...shared, maxWaitMs, timeoutMs }),
    cluster: shared,
    closeWaits,
    observe,
    address: schedulers?.[0],
    storeMetrics,
    timeoutMs,
    close(closing) {
      routes.close();
      return close(closing);
    },
  });
}

/** Tells what a close has given up. */
export function warnOfClose(text: string): void {
  process.emitWarning(text, { type: 'FlotillaWarning', code: 'FLOTILLA_CLOSE_INCOMPLETE' });
}
