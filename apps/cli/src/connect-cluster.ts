import type { Runtime } from '@flotilla/runtime';
import { GrpcSchedulerClient, isSchedulerError, OperatorClient, refuseOlderCluster } from '@flotilla/scheduler-client';
import type { ClusterConnection } from './cluster-connection.ts';
import { type GlobalOptions, noSchedulerError } from './command-context.ts';
import { connectionOver } from './connection-over.ts';

/**
 * Connects to the cluster of the scheduler that the options name.
 *
 * @throws {CommandError} when it cannot be reached; {SchedulerError} with code `cancelled`.
 */
export async function connectCluster(
  options: GlobalOptions,
  runtime: Runtime,
  signal: AbortSignal,
): Promise<ClusterConnection> {
  const { scheduler, timeoutMs } = options;
  const config = { connectTimeoutMs: timeoutMs, requestTimeoutMs: timeoutMs };
  const target = { endpoints: scheduler.split(','), runtime, config };
  const schedulerClient = await GrpcSchedulerClient.connect({ ...target, signal }).catch((cause: unknown) => {
    throw isSchedulerError(cause, 'unavailable') ? noSchedulerError(options, cause) : cause;
  });
  await refuseOlderCluster(schedulerClient, signal).catch(async (error: unknown) => {
    await schedulerClient.close();
    throw error;
  });
  return connectionOver(
    { schedulerClient, runtime },
    {
      timeoutMs,
      connectOperators: (signal) => OperatorClient.connect({ ...target, ...(signal && { signal }) }),
      close: () => schedulerClient.close(),
    },
  );
}
