import { schedulerpb } from '@flotilla/protocol';
import type { Connection } from '@flotilla/rpc';
import { refuseIfAborted, SchedulerError } from '../scheduler-error.ts';
import type { GrpcSchedulerClientConfig } from './grpc-client-config.ts';
import type { SchedulerConnection } from './scheduler-connection.ts';
import { errorOfFailure, refuseHeaderError } from './wire-error.ts';

/** The part of a connection that timestamps need. */
export type TimestampConnection = Pick<
  SchedulerConnection,
  'connect' | 'rotate' | 'isClosed' | 'endpoint' | 'clusterId'
>;

const { allocTimestamps } = schedulerpb.Scheduler;

/**
 * Asks the scheduler for timestamps, over a connection of their own. So they wait behind no large answer, and those that a silent member
 * holds can be given up together as soon as other calls have left that member.
 */
export class TimestampCalls {
  readonly #scheduler: TimestampConnection;
  readonly #config: Pick<GrpcSchedulerClientConfig, 'requestTimeoutMs'>;
  #connection: Connection | undefined;

  constructor(scheduler: TimestampConnection, config: Pick<GrpcSchedulerClientConfig, 'requestTimeoutMs'>) {
    this.#scheduler = scheduler;
    this.#config = config;
  }

  /**
   * Makes one attempt to have `count` timestamps; resolves with the last of them.
   *
   * @throws {SchedulerError} with code `unavailable` when no answer came; timestamps that were given out by then belong to nobody.
   */
  async allocate(count: number, signal: AbortSignal | undefined): Promise<schedulerpb.Timestamp> {
    const scheduler = this.#scheduler;
    if (scheduler.isClosed) throw new SchedulerError('closed', 'the client is closed');
    refuseIfAborted(signal);
    const { clusterId, endpoint } = scheduler;
    if (this.#connection?.address !== endpoint) this.close();
    this.#connection ??= scheduler.connect(endpoint);
    const connection = this.#connection;
    const limits = { signal, timeoutMs: this.#config.requestTimeoutMs };
    const outcome = await connection.call(allocTimestamps, { header: { clusterId }, count }, limits);
    if (outcome.type === 'answered') {
      refuseHeaderError(outcome.response.header, clusterId);
      if (outcome.response.timestamp === undefined) throw new SchedulerError('unknown', 'no timestamp came');
      return outcome.response.timestamp;
    }
    refuseIfAborted(signal);
    if (scheduler.isClosed) throw new SchedulerError('closed', 'the client was closed');
    const error = errorOfFailure(outcome, endpoint);
    if (error.code !== 'unavailable') throw error;
    if (outcome.type === 'broken' && this.#connection === connection) this.close();
    scheduler.rotate(endpoint, error);
    throw error;
  }

  /** Ends the connection, and with it the requests under way. */
  close(): void {
    this.#connection?.close();
    this.#connection = undefined;
  }
}
