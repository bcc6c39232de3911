import { schedulerpb } from '@flotilla/protocol';
import type { OpenStream } from '@flotilla/rpc';
import type { Runtime } from '@flotilla/runtime';
import { backoffMs } from '@flotilla/runtime';
import { memberRefusal } from '../leader-hint.ts';
import type { GrpcSchedulerClientConfig } from './grpc-client-config.ts';
import type { SchedulerConnection } from './scheduler-connection.ts';

/** The part of a connection that opens heartbeat streams. */
export type HeartbeatConnection = Pick<SchedulerConnection, 'openStream' | 'rotate' | 'endpoint'>;

/** A stream, from the moment that it is asked for. */
interface Stream {
  readonly endpoint: string;
  open: OpenStream<schedulerpb.RegionHeartbeatRequest> | undefined;
  /** Whether heartbeats have to wait. */
  isBlocked: boolean;
}

/** The streams that a hand-over ends: the former leader closes one, and a follower refuses the next and names the new leader. */
const lossesOfHandOver = 2;

/** Heartbeats sent and lost since the client was made. */
export interface HeartbeatCounts {
  readonly sent: number;
  /** Refused because the queue was full. */
  readonly dropped: number;
  /** Answered by the scheduler with an error. */
  readonly refused: number;
}

/**
 * Carries region heartbeats to the scheduler and its answers back, over a stream that is opened when there is something to send
 * and opened again, after a pause, when it was lost. Only the latest heartbeat of each region is queued.
 */
export class HeartbeatStream {
  readonly #connection: HeartbeatConnection;
  readonly #runtime: Runtime;
  readonly #config: GrpcSchedulerClientConfig;
  readonly #onAnswer: (answer: schedulerpb.RegionHeartbeatResponse) => void;
  readonly #waiting = new Map<number, schedulerpb.RegionHeartbeatRequest>();
  readonly #counts = { sent: 0, dropped: 0, refused: 0 };
  #stream: Stream | undefined;
  #failures = 0;
  #hasWarned = false;
  #pause: { cancel(): void } | undefined;
  #isClosed = false;

  constructor(
    connection: HeartbeatConnection,
    runtime: Runtime,
    config: GrpcSchedulerClientConfig,
    onAnswer: (answer: schedulerpb.RegionHeartbeatResponse) => void,
  ) {
    this.#connection = connection;
    this.#runtime = runtime;
    this.#config = config;
    this.#onAnswer = onAnswer;
  }

  get counts(): HeartbeatCounts {
    return { ...this.#counts };
  }

  /** Queues a heartbeat in the place of an earlier one of its region, or drops it when the queue is full. */
  send(heartbeat: schedulerpb.RegionHeartbeatRequest): void {
    const regionId = heartbeat.region?.id ?? 0;
    if (this.#isClosed) return;
    if (!this.#waiting.has(regionId) && this.#waiting.size >= this.#config.maxQueuedHeartbeats) {
      this.#counts.dropped += 1;
      return;
    }
    this.#waiting.set(regionId, heartbeat);
    this.#followEndpoint();
    this.#pump();
  }

  /** Ends the stream and drops the queued heartbeats. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#pause?.cancel();
    this.#waiting.clear();
    this.#stream?.open?.cancel();
    this.#stream = undefined;
  }

  /** Drops the stream to a member that calls have left. A member that hangs would never end the stream itself. */
  #followEndpoint(): void {
    const stream = this.#stream;
    if (stream === undefined || stream.endpoint === this.#connection.endpoint) return;
    this.#stream = undefined;
    stream.open?.cancel();
  }

  #pump(): void {
    if (this.#pause !== undefined || this.#isClosed) return;
    for (const [regionId, heartbeat] of this.#waiting) {
      this.#stream ??= this.#open();
      const stream = this.#stream;
      if (stream.open === undefined || stream.isBlocked) return;
      this.#waiting.delete(regionId);
      this.#counts.sent += 1;
      stream.isBlocked = !stream.open.write(heartbeat);
    }
  }

  #open(): Stream {
    const stream: Stream = { endpoint: this.#connection.endpoint, open: undefined, isBlocked: false };
    const opening = this.#connection.openStream(schedulerpb.Scheduler.regionHeartbeat, {
      onMessage: (answer) => this.#take(answer),
      onDrain: () => {
        stream.isBlocked = false;
        this.#pump();
      },
      // The scheduler answers what it has, and then ends the stream in order.
      onRetired: () => {
        stream.open?.end();
        stream.open = undefined;
      },
      onEnd: (failure) => this.#lose(stream, failure?.cause as Error | undefined),
    });
    opening.then(
      (open) => {
        if (this.#stream === stream) stream.open = open;
        else open.cancel();
        this.#pump();
      },
      (error: Error) => this.#lose(stream, error),
    );
    return stream;
  }

  #take(answer: schedulerpb.RegionHeartbeatResponse): void {
    if (this.#isClosed) return;
    this.#failures = 0;
    if (this.#hasWarned) {
      this.#hasWarned = false;
      this.#runtime.logger.info('region heartbeats reach the scheduler again', { endpoint: this.#connection.endpoint });
    }
    if (answer.header?.error !== undefined) {
      this.#counts.refused += 1;
      const { error } = answer.header;
      this.#runtime.logger.debug('the scheduler refused a region heartbeat', { reason: error.message });
      return;
    }
    this.#onAnswer(answer);
  }

  #lose(stream: Stream, error: Error | undefined): void {
    if (this.#stream !== stream || this.#isClosed) return;
    this.#stream = undefined;
    this.#failures += 1;
    const isOrderly = error === undefined || memberRefusal(error)?.leader !== undefined;
    if (!this.#hasWarned && (!isOrderly || this.#failures > lossesOfHandOver)) {
      this.#hasWarned = true;
      const fields = { endpoint: this.#connection.endpoint, reason: error?.message ?? 'ended by the scheduler' };
      this.#runtime.logger.warn('region heartbeats do not reach the scheduler; trying again', fields);
    }
    this.#connection.rotate(stream.endpoint, error);
    const delayMs = backoffMs(this.#failures, this.#config, this.#runtime.random);
    this.#pause = this.#runtime.timers.after(delayMs, () => {
      this.#pause = undefined;
      this.#pump();
    });
  }
}
