import type { Runtime } from '@flotilla/runtime';
import { GrpcSchedulerClient, isSchedulerError, OperatorClient } from '@flotilla/scheduler-client';
import type { ClusterConnection } from './cluster-connection.ts';
import { CommandError, type GlobalOptions } from './command-context.ts';
import { connectionOver } from './connection-over.ts';
import { exitCode } from './exit-code.ts';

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
  return connectionOver(
    { schedulerClient, runtime },
    {
      timeoutMs,
      connectOperators: (signal) => OperatorClient.connect({ ...target, ...(signal && { signal }) }),
      close: () => schedulerClient.close(),
    },
  );
}
