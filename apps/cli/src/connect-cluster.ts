import { createRawClient, type WholeRawClient } from '@flotilla/client';
import type { Runtime } from '@flotilla/runtime';
import {
  GrpcSchedulerClient,
  isSchedulerError,
  OperatorClient,
  type RegionWithLeader,
} from '@flotilla/scheduler-client';
import type { IndexingClient, QueueCalls } from '@flotilla/transaction';
import type { ClusterRecords } from './backup/cluster-records.ts';
import type { ClusterConnection } from './cluster-connection.ts';
import { CommandError, type GlobalOptions } from './command-context.ts';
import { exitCode } from './exit-code.ts';
import { rawAccess } from './raw-access.ts';

const noKey = new Uint8Array(0);
const regionsPerPage = 1_024;
/** An election or a merge may have to end first. */
const cutTimeoutMs = 30_000;

/**
 * Connects to the cluster of the scheduler that the options name.
 *
 * @throws {CommandError} when it cannot be reached; {SchedulerError} with code `cancelled`.
 */
export async function connectCluster(
  { scheduler, timeoutMs }: GlobalOptions,
  runtime: Runtime,
  signal: AbortSignal,
): Promise<ClusterConnection> {
  const config = { connectTimeoutMs: timeoutMs, requestTimeoutMs: timeoutMs };
  const target = { endpoints: scheduler.split(','), runtime, config, prefersFrames: true };
  const schedulerClient = await GrpcSchedulerClient.connect({ ...target, signal }).catch((cause: unknown) => {
    if (!isSchedulerError(cause, 'unavailable')) throw cause;
    throw new CommandError(`no scheduler answers at ${scheduler}`, exitCode.unavailable, {
      cause,
      hint: 'is the cluster running? --scheduler HOST:PORT says where its scheduler is',
    });
  });
  const clientParts = { schedulerClient, runtime, config: { requestTimeoutMs: timeoutMs } };
  const client = createRawClient({ ...clientParts, prefersFrames: true });
  // Many writes at once travel best over the streams of gRPC, and a cut is taken with streams.
  let bulk: WholeRawClient | undefined;
  const bulkClient = (): WholeRawClient => {
    bulk ??= createRawClient(clientParts);
    return bulk;
  };
  // Most commands never ask for the administration client.
  let administration: Promise<OperatorClient> | undefined;
  const operators = (signal?: AbortSignal): Promise<OperatorClient> => {
    administration ??= OperatorClient.connect({ ...target, ...(signal && { signal }) });
    return administration;
  };
  let transactions: (IndexingClient<Uint8Array> & QueueCalls) | undefined;
  let records: ClusterRecords | undefined;
  return {
    ...rawAccess(schedulerClient.clusterId, client, bulkClient),
    storeReports: (signal) => client.storeReports({ signal }),
    regions: (signal) => allRegions(schedulerClient, signal),
    operators,
    transactions: async () => {
      const { createTransactionClient } = await import('@flotilla/transaction');
      transactions ??= createTransactionClient({ schedulerClient, runtime, config: { timeoutMs } });
      return transactions;
    },
    regionHash: (storeId, request, signal) => bulkClient().regionHash(storeId, request, { signal }),
    backupSource: async (connecting) => ({
      schedulerClient,
      operators: await operators(connecting),
      runtime,
      takeCut: (signal) => bulkClient().takeCut({ signal, timeoutMs: Math.max(timeoutMs, cutTimeoutMs) }),
    }),
    records: async () => {
      const { ClusterRecords } = await import('./backup/cluster-records.ts');
      records ??= new ClusterRecords(schedulerClient, runtime);
      return records;
    },
    close: async () => {
      await (await administration?.catch(() => undefined))?.close();
      await records?.close();
      await transactions?.close();
      await bulk?.close();
      await client.close();
      await schedulerClient.close();
    },
  };
}

async function allRegions(client: GrpcSchedulerClient, signal?: AbortSignal): Promise<readonly RegionWithLeader[]> {
  const regions: RegionWithLeader[] = [];
  for (let start: Uint8Array = noKey; ; ) {
    const page = await client.scanRegions(start, noKey, regionsPerPage, signal);
    regions.push(...page);
    const end = page.at(-1)?.region.endKey ?? noKey;
    if (end.length === 0) return regions;
    start = end;
  }
}
