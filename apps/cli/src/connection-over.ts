import type { ClusterRecords } from '@flotilla/archive';
import { createRawClient, type RawClient } from '@flotilla/client';
import type { ClusterReach } from '@flotilla/client/routing';
import type { MachineCaller } from '@flotilla/coordination/program-machine';
import type { OperatorClient, RegionWithLeader, SchedulerClient } from '@flotilla/scheduler-client';
import type { LoadReader, LockDiagnostics, QueueCalls, TransactionClient } from '@flotilla/transaction';
import type { ClusterConnection } from './cluster-connection.ts';
import { CommandError } from './command-context.ts';
import { exitCode } from './exit-code.ts';
import { rawAccess } from './raw-access.ts';

const noKey = new Uint8Array(0);
const regionsPerPage = 1_024;
/** An election or a merge may have to end first. */
const snapshotTimeoutMs = 30_000;

/** What differs between the connections to a cluster and to a directory. */
export interface ConnectionPlan {
  readonly timeoutMs: number;
  /** A directory has no administration service. */
  readonly connectOperators?: (signal?: AbortSignal) => Promise<OperatorClient>;
  /** Closes what `reach` names, after all clients. */
  readonly close: () => Promise<void>;
}

/** The clients that commands use, most of which are made when they are first asked for. */
export function connectionOver(
  reach: ClusterReach,
  { close, connectOperators, timeoutMs }: ConnectionPlan,
): ClusterConnection {
  const { runtime, schedulerClient } = reach;
  const clientParts = { ...reach, config: { requestTimeoutMs: timeoutMs } };
  const client = createRawClient(clientParts);
  // Many writes at once travel best over the streams of gRPC, and a snapshot is taken with streams.
  let bulk: RawClient | undefined;
  const bulkClient = (): RawClient => {
    bulk ??= createRawClient(clientParts);
    return bulk;
  };
  // Most commands never ask for the administration client.
  let administration: Promise<OperatorClient> | undefined;
  const operators = async (signal?: AbortSignal): Promise<OperatorClient> => {
    if (connectOperators === undefined) throw new CommandError('this command needs a cluster', exitCode.usage);
    administration ??= connectOperators(signal);
    return administration;
  };
  let transactions: (TransactionClient<Uint8Array> & QueueCalls) | undefined;
  let records: ClusterRecords | undefined;
  let lockDiagnostics: LockDiagnostics | undefined;
  let machines: MachineCaller | undefined;
  let loads: LoadReader | undefined;
  const connection: ClusterConnection = {
    ...rawAccess(schedulerClient.clusterId, client, bulkClient),
    storeReports: (signal, timeoutMs) => client.storeReports({ signal, timeoutMs }),
    load: async (question) => {
      const { LoadReader } = await import('@flotilla/transaction');
      loads ??= new LoadReader(reach, timeoutMs, connection.transactions);
      return loads.read(question);
    },
    regions: (signal) => allRegions(schedulerClient, signal),
    operators,
    transactions: async () => {
      const { createTransactionClient } = await import('@flotilla/transaction');
      transactions ??= createTransactionClient({ ...reach, config: { timeoutMs } });
      return transactions;
    },
    regionHash: (storeId, request, signal, timeoutMs) =>
      bulkClient().regionHash(storeId, request, { signal, timeoutMs }),
    backupSource: async (connecting) => ({
      schedulerClient,
      operators: connectOperators && (await operators(connecting)),
      runtime,
      takeCut: (signal) => bulkClient().takeCut({ signal, timeoutMs: Math.max(timeoutMs, snapshotTimeoutMs) }),
    }),
    records: async () => {
      const { ClusterRecords } = await import('@flotilla/archive/records');
      records ??= new ClusterRecords(reach);
      return records;
    },
    archiveCalls: async () => new (await import('@flotilla/archive/calls')).ArchiveCalls(reach),
    lockDiagnostics: async () => {
      const { LockDiagnostics } = await import('@flotilla/transaction');
      lockDiagnostics ??= new LockDiagnostics(reach);
      return lockDiagnostics;
    },
    machines: async () => {
      const { MachineCaller } = await import('@flotilla/coordination/program-machine');
      machines ??= new MachineCaller({ ...reach, timeoutMs });
      return machines;
    },
    purge: async (options) =>
      (await import('@flotilla/transaction')).purge({ ...reach, config: { timeoutMs } }, options),
    close: async () => {
      await (await administration?.catch(() => undefined))?.close();
      lockDiagnostics?.close();
      loads?.close();
      await machines?.close();
      await records?.close();
      await transactions?.close();
      await bulk?.close();
      await client.close();
      await close();
    },
  };
  return connection;
}

async function allRegions(client: SchedulerClient, signal?: AbortSignal): Promise<readonly RegionWithLeader[]> {
  const regions: RegionWithLeader[] = [];
  for (let start: Uint8Array = noKey; ;) {
    const page = await client.scanRegions(start, noKey, regionsPerPage, signal);
    regions.push(...page);
    const end = page.at(-1)?.region.endKey ?? noKey;
    if (end.length === 0) return regions;
    start = end;
  }
}
