import { schedulerpb } from '@flotilla/protocol';
import type { Runtime } from '@flotilla/runtime';
import { explainFailure } from '@flotilla/security';
import { isSchedulerError, SchedulerError } from '../scheduler-error.ts';
import type { ResolvedClientConfig } from './grpc-client-config.ts';
import type { SchedulerConnection } from './scheduler-connection.ts';

/**
 * Asks which cluster the scheduler serves, again and again for `connectTimeoutMs` while none can be reached. From then on the
 * connection follows the members of that cluster.
 *
 * @throws {SchedulerError} with code `unavailable`, `denied` when certificates are in the way, `cancelled` or `unknown`.
 */
export async function learnClusterId(
  connection: SchedulerConnection,
  runtime: Runtime,
  config: ResolvedClientConfig,
  signal: AbortSignal | undefined,
): Promise<number> {
  const startMs = runtime.clock.monotonicMs();
  const request = schedulerpb.GetMembersRequest.create();
  for (let failures = 1; ; failures += 1) {
    try {
      const { header, leader, members } = await connection.call(schedulerpb.Scheduler.getMembers, request, {
        signal,
        clusterId: undefined,
      });
      if (header === undefined || header.clusterId === 0) {
        throw new SchedulerError('unknown', `${connection.endpoint} does not say which cluster it serves`);
      }
      connection.learn({ members, leader });
      connection.followMembers(header.clusterId);
      return header.clusterId;
    } catch (error) {
      const isLate = runtime.clock.monotonicMs() - startMs >= config.connectTimeoutMs;
      if (!isSchedulerError(error, 'unavailable')) throw error;
      const reason = failures === 1 || isLate ? await explainFailure(connection.endpoint, runtime) : undefined;
      if (reason !== undefined) throw new SchedulerError('denied', reason, { cause: error });
      if (isLate) throw error;
      await connection.pause(failures, signal);
    }
  }
}
