import {
  type BackupProgress,
  type BackupSize,
  backUpCluster,
  CancelledError,
  ClosedError,
  InvalidArgumentError,
  optionCheck,
  type RawClient,
} from '@flotilla/client';
import { isStream, type Milliseconds, writeWholeFile } from '@flotilla/runtime';
import { OperatorClient } from '@flotilla/scheduler-client';
import { type ClusterAccess, linkedRuntime } from './cluster-access.ts';
import { retryableIfUnreached } from './unreached-scheduler.ts';

/** How a backup is followed and stopped. */
export interface BackupOptions {
  /** Gives the backup up; no file is left then. */
  readonly signal?: AbortSignal | undefined;
  /** How long to wait for every region to have a leader. Defaults to 30,000 ms. Writing the file takes as long as it needs. */
  readonly timeoutMs?: Milliseconds | undefined;
  /** Hears how much has been written so far. */
  readonly onProgress?: ((progress: BackupProgress) => void) | undefined;
}

/** The database that is backed up. `closed` aborts when it closes. */
export interface BackedUpDatabase {
  readonly cluster: ClusterAccess;
  readonly client: RawClient;
  readonly closed: AbortSignal;
}

const checkOptions = optionCheck<BackupOptions>('backup', { signal: true, timeoutMs: true, onProgress: true });

/** Writes the file of `flotilla backup`. @throws {ClientError}, {SchedulerError} or {FileWriteError}. */
export async function backUp(database: BackedUpDatabase, file: string, given: BackupOptions): Promise<BackupSize> {
  const options = checkOptions(given);
  if (typeof file !== 'string' || file === '') {
    throw new InvalidArgumentError("the file must be a path, as in backup('monday.backup')");
  }
  const { client, closed, cluster } = database;
  const { schedulerClient } = cluster;
  const runtime = linkedRuntime(cluster);
  const { endpoints } = schedulerClient;
  const { onProgress, signal: caller, timeoutMs = 30_000 } = options;
  const signal = AbortSignal.any([closed, ...(caller === undefined ? [] : [caller])]);
  try {
    signal.throwIfAborted();
    await using operators = endpoints && (await OperatorClient.connect({ endpoints, runtime, signal }));
    return await backUpCluster(
      { schedulerClient, operators, runtime, takeCut: () => client.takeCut({ signal, timeoutMs }) },
      { isStream: await isStream(file), fill: (work) => writeWholeFile(file, work) },
      { signal, onProgress },
    );
  } catch (cause) {
    if (closed.aborted) throw new ClosedError('the database is closed; no backup was written', { cause });
    if (signal.aborted) throw new CancelledError('the caller gave up; no backup was written', { cause: signal.reason });
    throw retryableIfUnreached(cause);
  }
}
