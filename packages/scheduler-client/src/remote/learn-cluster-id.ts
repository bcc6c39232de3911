import { schedulerpb } from '@flotilla/protocol';
import { Deadline, type Runtime } from '@flotilla/runtime';
import { explainFailure } from '@flotilla/security';
import { isSchedulerError, SchedulerError } from '../scheduler-error.ts';
import type { ResolvedClientConfig } from './grpc-client-config.ts';
import type { SchedulerConnection } from './scheduler-connection.ts';
import { unavailableAt } from './wire-error.ts';

/**
 * Asks which cluster the scheduler serves, again and again for `connectTimeoutMs` while none can be reached. An attempt that is under way
 * then is cut off, unless `requestTimeoutMs` is longer still. With `onUnreached` the asking has no end. Afterwards the connection follows the members of that cluster.
 *
 * An application's connection first makes sure that its addresses belong to one cluster, and later follows that cluster's successor. A node's
 * does neither: strangers may have taken addresses that it remembers, and its store belongs to one cluster for good.
 *
 * @throws {SchedulerError} with code `unavailable`, `denied` when certificates are in the way, `clusterIdMismatch`, `cancelled` or `unknown`.
 */
export async function learnClusterId(
  connection: SchedulerConnection,
  runtime: Runtime,
  config: ResolvedClientConfig,
  signal: AbortSignal | undefined,
  isOfApplication = false,
  onUnreached?: (error: SchedulerError) => void,
): Promise<number> {
  const given = connection.endpoints;
  const timeoutMs = onUnreached === undefined ? Math.max(config.connectTimeoutMs, config.requestTimeoutMs) : undefined;
  using deadline = new Deadline(runtime, { signal, timeoutMs });
  let last: unknown;
  let explainAtMs = 0;
  let startMs = runtime.clock.monotonicMs();
  const request = schedulerpb.GetMembersRequest.create();
  for (let failures = 1; ; failures += 1) {
    try {
      // While no scheduler answers, the other addresses get their turns anyway.
      using early = isOfApplication && failures === 1 ? new OtherAddresses(connection, given) : undefined;
      const {
        formerClusterIds = [],
        header,
        leader,
        members,
      } = await connection.call(schedulerpb.Scheduler.getMembers, request, {
        signal: deadline.signal,
        clusterId: undefined,
      });
      if (header === undefined || header.clusterId === 0) {
        throw new SchedulerError('unknown', `${connection.endpoint} does not say which cluster it serves`);
      }
      if (isOfApplication) {
        using others = early ?? new OtherAddresses(connection, given);
        await others.refuseOtherClusters(connection.endpoint, header.clusterId, runtime, deadline);
      }
      connection.learn({ members, leader });
      connection.followMembers(header.clusterId, isOfApplication ? formerClusterIds : undefined);
      return header.clusterId;
    } catch (error) {
      const isLate = runtime.clock.monotonicMs() - startMs >= config.connectTimeoutMs;
      if (deadline.endedBy === 'timeout')
        throw last ?? unavailableAt(connection.endpoint, new Error(`no answer came within ${timeoutMs} ms`));
      if (!isSchedulerError(error, 'unavailable')) throw error;
      last = error;
      // The second look is for a server that has started since the first.
      if (isLate || deadline.spentMs >= explainAtMs) {
        explainAtMs = deadline.spentMs + config.connectTimeoutMs / 2;
        const reason = await explainFailure(connection.endpoint, runtime, deadline.signal);
        if (reason !== undefined) throw new SchedulerError('denied', reason, { cause: error });
      }
      if (isLate) {
        if (onUnreached === undefined) throw error;
        onUnreached(error);
        startMs = runtime.clock.monotonicMs();
      }
      await connection.pause(failures, deadline.signal).catch((stop: unknown) => {
        throw deadline.endedBy === 'timeout' ? error : stop;
      });
    }
  }
}

/** How long a start waits for addresses that neither answer nor refuse. */
const otherAddressesMs = 500;

/** The question to the other given addresses, which cluster they serve. It leaves beside the question to the first address. */
class OtherAddresses implements Disposable {
  readonly #ending = new AbortController();
  readonly #answers: Promise<{ readonly address: string; readonly otherId: number | undefined }[]>;

  constructor(connection: SchedulerConnection, given: readonly string[]) {
    const others = given.filter((address) => address !== connection.endpoint);
    this.#answers = Promise.all(
      others.map(async (address) => {
        const answer = await connection.askMembers(address, this.#ending.signal);
        return { address, otherId: answer?.header?.clusterId };
      }),
    );
  }

  /** @throws {SchedulerError} with code `clusterIdMismatch` if one of them serves another cluster than `first` does. */
  async refuseOtherClusters(first: string, clusterId: number, { timers }: Runtime, deadline: Deadline): Promise<void> {
    const timer = timers.after(Math.min(otherAddressesMs, deadline.remainingMs), () => this.#ending.abort());
    const other = (await this.#answers).find(({ otherId = clusterId }) => otherId !== clusterId);
    timer.cancel();
    if (other === undefined) return;
    const which = `${first} belongs to cluster ${clusterId}, and ${other.address} to cluster ${other.otherId}`;
    throw new SchedulerError('clusterIdMismatch', `the addresses belong to different clusters: ${which}`);
  }

  [Symbol.dispose](): void {
    this.#ending.abort();
  }
}
