import { schedulerpb } from '@flotilla/protocol';
import { onceAborted, type Runtime } from '@flotilla/runtime';
import type { ClientDuplexStream, ServiceError } from '@grpc/grpc-js';
import type { GrpcSchedulerClientConfig } from './grpc-client-config.ts';
import type { SchedulerConnection } from './scheduler-connection.ts';
import { refuseIfAborted, SchedulerError } from './scheduler-error.ts';
import { fromServiceError, refuseHeaderError } from './wire-error.ts';

/** The part of a connection that opens timestamp streams. */
export type TimestampConnection = Pick<SchedulerConnection, 'openStream' | 'rotate' | 'isClosed' | 'endpoint'>;

type Stream = ClientDuplexStream<schedulerpb.TsoRequest, schedulerpb.TsoResponse>;

interface Waiting {
  readonly resolve: (timestamp: schedulerpb.Timestamp) => void;
  readonly reject: (error: SchedulerError) => void;
}

/**
 * Asks the scheduler for timestamps over one stream, which is opened when it is first needed, and again after a loss. The
 * scheduler answers in the order of the requests.
 */
export class TimestampStream {
  readonly #connection: TimestampConnection;
  readonly #runtime: Runtime;
  readonly #config: Pick<GrpcSchedulerClientConfig, 'requestTimeoutMs'>;
  readonly #clusterId: number;
  #waiting: Waiting[] = [];
  #stream: Stream | undefined;
  /** Where the stream leads. */
  #endpoint = '';

  constructor(
    connection: TimestampConnection,
    runtime: Runtime,
    config: Pick<GrpcSchedulerClientConfig, 'requestTimeoutMs'>,
    clusterId: number,
  ) {
    this.#connection = connection;
    this.#runtime = runtime;
    this.#config = config;
    this.#clusterId = clusterId;
  }

  /**
   * Makes one attempt to have `count` timestamps; resolves with the last of them.
   *
   * @throws {SchedulerError} with code `unavailable` when the stream was lost or sends nothing; those that were given out by
   * then belong to nobody.
   */
  allocate(count: number, signal: AbortSignal | undefined): Promise<schedulerpb.Timestamp> {
    const call = 'allocateTimestamps';
    return new Promise((resolve, reject) => {
      if (this.#connection.isClosed) throw new SchedulerError('closed', `${call}: the client is closed`);
      refuseIfAborted(signal, call);
      const { requestTimeoutMs } = this.#config;
      this.#stream ??= this.#open();
      const stream = this.#stream;
      const end = (): void => {
        timer.cancel();
        signal?.removeEventListener('abort', onAbort);
      };
      const onAbort = (): void => {
        end();
        reject(new SchedulerError('cancelled', `${call} was cancelled by the caller`, { cause: signal?.reason }));
      };
      const timer = this.#runtime.timers.after(requestTimeoutMs, () => {
        this.#lose(stream, new SchedulerError('unavailable', `${call}: no answer in ${requestTimeoutMs} ms`));
      });
      onceAborted(signal, onAbort);
      this.#waiting.push({
        resolve: (timestamp) => {
          end();
          resolve(timestamp);
        },
        reject: (error) => {
          end();
          reject(error);
        },
      });
      stream.write({ header: { clusterId: this.#clusterId }, count });
    });
  }

  /** Ends the stream, and fails the pending requests with `closed`. */
  close(): void {
    const stream = this.#stream;
    if (stream !== undefined) this.#lose(stream, new SchedulerError('closed', 'the client was closed'));
  }

  #open(): Stream {
    this.#endpoint = this.#connection.endpoint;
    const stream: Stream = this.#connection.openStream(schedulerpb.Scheduler.tso);
    stream.on('data', (answer: schedulerpb.TsoResponse) => this.#take(stream, answer));
    stream.on('error', (error: ServiceError) => this.#lose(stream, fromServiceError(error, 'allocateTimestamps')));
    stream.on('end', () => {
      this.#lose(stream, new SchedulerError('unavailable', 'allocateTimestamps: the scheduler has ended the stream'));
    });
    return stream;
  }

  #take(stream: Stream, answer: schedulerpb.TsoResponse): void {
    if (this.#stream !== stream) return;
    const first = this.#waiting.shift();
    if (first === undefined) return;
    try {
      refuseHeaderError(answer.header, this.#clusterId, 'allocateTimestamps');
      if (answer.timestamp === undefined) throw new SchedulerError('unknown', 'allocateTimestamps: no timestamp came');
      first.resolve(answer.timestamp);
    } catch (error) {
      first.reject(error as SchedulerError);
    }
  }

  #lose(stream: Stream, error: SchedulerError): void {
    if (this.#stream !== stream) return;
    this.#stream = undefined;
    const lost = this.#waiting;
    this.#waiting = [];
    stream.cancel();
    if (error.code === 'unavailable') this.#connection.rotate(this.#endpoint, error);
    for (const { reject } of lost) reject(error);
  }
}
