import { schedulerpb } from '@flotilla/protocol';
import type { Connection } from '@flotilla/rpc/client';
import { onceAborted, type Runtime } from '@flotilla/runtime';
import type { ClientDuplexStream, ServiceError } from '@grpc/grpc-js';
import { cancelledError, refuseIfAborted, SchedulerError } from '../scheduler-error.ts';
import type { GrpcSchedulerClientConfig } from './grpc-client-config.ts';
import type { SchedulerConnection } from './scheduler-connection.ts';
import { fromServiceError, refuseHeaderError, unavailableAt } from './wire-error.ts';

/** The part of a connection that opens timestamp streams. */
export type TimestampConnection = Pick<
  SchedulerConnection,
  'openStream' | 'connect' | 'rotate' | 'isClosed' | 'endpoint' | 'clusterId'
>;

type Stream = ClientDuplexStream<schedulerpb.TsoRequest, schedulerpb.TsoResponse>;

interface Waiting {
  readonly resolve: (timestamp: schedulerpb.Timestamp) => void;
  readonly reject: (error: SchedulerError) => void;
}

/** A stream that has brought this many answers is used enough to be worth a second connection. */
const answersBeforeFrames = 16;

/**
 * Asks the scheduler for timestamps over one stream, which is opened when it is first needed, and again after a loss. The
 * scheduler answers in the order of the requests.
 *
 * The requests of a stream that is much used go to the same member over frames, which cost less than gRPC. Whatever is refused
 * there is asked over the stream, which alone deals with changes of the leader.
 */
export class TimestampStream {
  readonly #connection: TimestampConnection;
  readonly #runtime: Runtime;
  readonly #config: Pick<GrpcSchedulerClientConfig, 'requestTimeoutMs'>;
  #waiting: Waiting[] = [];
  #stream: Stream | undefined;
  /** Where the stream leads. */
  #endpoint = '';
  #answers = 0;
  /** Calls over frames beside the stream. They are used once a trial has been answered. */
  #frames: { readonly calls: Connection; isProven: boolean } | undefined;

  constructor(
    connection: TimestampConnection,
    runtime: Runtime,
    config: Pick<GrpcSchedulerClientConfig, 'requestTimeoutMs'>,
  ) {
    this.#connection = connection;
    this.#runtime = runtime;
    this.#config = config;
  }

  /**
   * Makes one attempt to have `count` timestamps; resolves with the last of them.
   *
   * @throws {SchedulerError} with code `unavailable` when the stream was lost or sends nothing; those that were given out by
   * then belong to nobody.
   */
  allocate(count: number, signal: AbortSignal | undefined): Promise<schedulerpb.Timestamp> {
    if (this.#stream !== undefined && this.#endpoint !== this.#connection.endpoint) {
      this.#lose(this.#stream, new SchedulerError('unavailable', `${this.#endpoint} was left for another member`));
    }
    return this.#frames?.isProven === true && this.#frames.calls.usesFrames
      ? this.#overFrames(this.#frames.calls, count, signal)
      : this.#overStream(count, signal);
  }

  /** Ends the stream, and fails the pending requests with `closed`. */
  close(): void {
    const stream = this.#stream;
    if (stream !== undefined) this.#lose(stream, new SchedulerError('closed', 'the client was closed'));
  }

  async #overFrames(calls: Connection, count: number, signal: AbortSignal | undefined): Promise<schedulerpb.Timestamp> {
    const outcome = await this.#ask(calls, count, signal);
    if (outcome.type === 'answered') return this.#timestampIn(outcome.response);
    refuseIfAborted(signal);
    if (this.#frames?.calls === calls) {
      if (outcome.type === 'broken') {
        // A silent member would keep the caller waiting for as long again on the stream.
        const error = unavailableAt(this.#endpoint, outcome.cause);
        this.#lose(this.#stream as Stream, error);
        throw error;
      }
      this.#leaveFrames();
    }
    return this.#overStream(count, signal);
  }

  #ask(calls: Connection, count: number, signal?: AbortSignal) {
    const request = { header: { clusterId: this.#connection.clusterId }, count };
    const options = { signal, timeoutMs: this.#config.requestTimeoutMs };
    return calls.call(schedulerpb.Scheduler.allocTimestamps, request, options);
  }

  /** No caller waits for this trial, which fails with an older scheduler, behind a gRPC proxy, and with a login. */
  async #tryFrames(): Promise<void> {
    const frames = { calls: this.#connection.connect(this.#endpoint, true), isProven: false };
    this.#frames = frames;
    frames.isProven = (await this.#ask(frames.calls, 1)).type === 'answered' && frames.calls.usesFrames;
    if (!frames.isProven) frames.calls.close();
  }

  #leaveFrames(): void {
    this.#frames?.calls.close();
    this.#frames = undefined;
    this.#answers = 0;
  }

  #overStream(count: number, signal: AbortSignal | undefined): Promise<schedulerpb.Timestamp> {
    return new Promise((resolve, reject) => {
      if (this.#connection.isClosed) throw new SchedulerError('closed', 'the client is closed');
      refuseIfAborted(signal);
      const { requestTimeoutMs } = this.#config;
      this.#stream ??= this.#open();
      const stream = this.#stream;
      const end = (): void => {
        timer.cancel();
        signal?.removeEventListener('abort', onAbort);
      };
      const onAbort = (): void => {
        end();
        reject(cancelledError(signal?.reason));
      };
      const timer = this.#runtime.timers.after(requestTimeoutMs, () => {
        this.#lose(
          stream,
          new SchedulerError(
            'unavailable',
            `the scheduler at ${this.#endpoint} gave no timestamp within ${requestTimeoutMs} ms`,
          ),
        );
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
      stream.write({ header: { clusterId: this.#connection.clusterId }, count });
    });
  }

  #open(): Stream {
    this.#endpoint = this.#connection.endpoint;
    const stream: Stream = this.#connection.openStream(schedulerpb.Scheduler.tso);
    stream.on('data', (answer: schedulerpb.TsoResponse) => this.#take(stream, answer));
    stream.on('error', (error: ServiceError) => this.#lose(stream, fromServiceError(error, this.#endpoint)));
    stream.on('end', () => {
      this.#lose(stream, new SchedulerError('unavailable', 'the scheduler has ended the stream'));
    });
    return stream;
  }

  #take(stream: Stream, answer: schedulerpb.TsoResponse): void {
    if (this.#stream !== stream) return;
    const first = this.#waiting.shift();
    if (first === undefined) return;
    this.#answers += 1;
    if (this.#answers === answersBeforeFrames) void this.#tryFrames();
    try {
      first.resolve(this.#timestampIn(answer));
    } catch (error) {
      first.reject(error as SchedulerError);
    }
  }

  #timestampIn({ header, timestamp }: schedulerpb.TsoResponse): schedulerpb.Timestamp {
    refuseHeaderError(header, this.#connection.clusterId);
    if (timestamp === undefined) throw new SchedulerError('unknown', 'no timestamp came');
    return timestamp;
  }

  #lose(stream: Stream, error: SchedulerError): void {
    if (this.#stream !== stream) return;
    this.#stream = undefined;
    const lost = this.#waiting;
    this.#waiting = [];
    stream.cancel();
    this.#leaveFrames();
    if (error.code === 'unavailable') this.#connection.rotate(this.#endpoint, error);
    for (const { reject } of lost) reject(error);
  }
}
