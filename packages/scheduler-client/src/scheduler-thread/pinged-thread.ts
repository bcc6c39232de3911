import type { TimerHandle, Timers } from '@flotilla/runtime';
import type { FromSchedulerThread, SchedulerThreadData } from './message.ts';
import type { SchedulerThread, SchedulerThreadEvents, SpawnSchedulerThread } from './spawn.ts';
import type { SchedulerThreadConfig } from './thread-config.ts';

/** The options of a {@link PingedThread}. `onEnd` also hears of a thread that hangs. */
export interface PingedThreadOptions extends SchedulerThreadEvents {
  readonly timers: Timers;
  readonly config: SchedulerThreadConfig;
  readonly spawn: SpawnSchedulerThread;
  readonly data: SchedulerThreadData;
  /** The thread is ready, and has lived for a whole interval. */
  readonly onHealthy: () => void;
}

/** One life of the scheduler thread, which is pinged to find out whether it hangs. */
export class PingedThread {
  readonly thread: SchedulerThread;
  /** Whether the thread takes calls and heartbeats. */
  isReady = false;
  readonly #options: PingedThreadOptions;
  readonly #pings: TimerHandle;
  #hasAnswered = false;
  /** Intervals since the ping that is not answered; undefined when all are. */
  #overdue: number | undefined = 0;
  #onClosed: (() => void) | undefined;

  constructor(options: PingedThreadOptions) {
    this.#options = options;
    this.thread = options.spawn(options.data, {
      onMessage: (message) => this.#take(message),
      onEnd: (cause) => {
        this.#onClosed?.();
        options.onEnd(cause);
      },
    });
    this.thread.post({ type: 'ping' });
    this.#pings = options.timers.every(options.config.pingIntervalMs, () => this.#ping());
  }

  /** Has a thread that is ready close its connection, and then ends the thread. */
  async close(): Promise<void> {
    this.#pings.cancel();
    if (this.isReady) {
      await new Promise<void>((resolve) => {
        this.#onClosed = resolve;
        this.thread.post({ type: 'close' });
      });
    }
    await this.kill();
  }

  kill(): Promise<void> {
    this.#pings.cancel();
    return this.thread.end();
  }

  #take(message: FromSchedulerThread): void {
    if (message.type === 'pong') {
      this.#overdue = undefined;
      if (this.#hasAnswered && this.isReady) this.#options.onHealthy();
      this.#hasAnswered = true;
    }
    if (message.type === 'ready') this.isReady = true;
    if (message.type === 'closed') this.#onClosed?.();
    this.#options.onMessage(message);
  }

  /** Counts intervals, not time: when this thread itself is held up, the other one's answers wait to be read. */
  #ping(): void {
    const { config, onEnd } = this.#options;
    if (this.#overdue === undefined) {
      this.#overdue = 0;
      this.thread.post({ type: 'ping' });
      return;
    }
    this.#overdue += 1;
    const deadlineMs = this.#hasAnswered ? config.pingDeadlineMs : config.startDeadlineMs;
    if (this.#overdue * config.pingIntervalMs >= deadlineMs) onEnd(new Error(`no answer within ${deadlineMs} ms`));
  }
}
