import { Deadline } from './deadline.ts';
import { isUsableSignal, whenAborted } from './once-aborted.ts';
import { type OptionCheck, optionCheck } from './option-check.ts';
import type { Runtime } from './runtime.ts';
import type { Milliseconds } from './temporal-arguments.ts';
import type { TimerHandle } from './timers.ts';

/** The limits of a call that ends something, such as `close` or `release`. What is left undone at a limit is named in a warning. */
export interface CloseOptions {
  /**
   * The longest that the call waits, 0 or more. Without it the call waits up to seven seconds, and not for a cluster that has been
   * silent for four.
   */
  readonly timeoutMs?: Milliseconds | undefined;
  /** Ends the waiting. */
  readonly signal?: AbortSignal | undefined;
}

/** The share of one step in the time of a close. Both figures shrink in proportion for a close that has less than the default time. */
export interface ClosingStep {
  /** The step leaves this much to the steps after it. */
  readonly reserveMs?: number | undefined;
  /** The step gets this much although earlier steps have overrun, as they do behind a blocked event loop or an archive's upload. */
  readonly leastMs?: number | undefined;
  /** The step gets no more than this, unless the caller has given a `timeoutMs`. */
  readonly usualMs?: number | undefined;
}

/** Leaves a second of eight for closing the files and ending the process. Docker allows ten. */
export const defaultCloseMs = 7_000;

/** Node fires a longer timer at once. */
const maxTimerMs = 2 ** 31 - 1;

type World = Pick<Runtime, 'clock' | 'timers'>;

/** Creates the check of a closing call's options, which throws a `TypeError`. */
export function closeOptionCheck(call: string): OptionCheck {
  const checkNames = optionCheck<CloseOptions>(call, { timeoutMs: true, signal: true });
  return (given) => {
    if (given instanceof Closing || given === null) return given;
    const options = checkNames(given);
    const { signal, timeoutMs } = (options ?? {}) as CloseOptions;
    if (timeoutMs !== undefined && !(typeof timeoutMs === 'number' && timeoutMs >= 0)) {
      throw new TypeError(`${call}: timeoutMs must be a number of milliseconds, 0 or more; got ${String(timeoutMs)}`);
    }
    if (!isUsableSignal(signal)) throw new TypeError(`${call}: signal must be an AbortSignal`);
    return options;
  };
}

/**
 * The deadline of one close. It is passed down as the options of each part's `close`, so that all parts share the time. It has no timer
 * and needs no disposal.
 */
export class Closing implements CloseOptions {
  /** Aborts when the caller gives up. The end of the time does not abort it. */
  readonly signal: AbortSignal | undefined;
  /** Whether the caller has given no `timeoutMs`. Such a close does not wait for a silent cluster, and an archive that makes progress may outlast it. */
  readonly isDefault: boolean;
  readonly #world: World;
  readonly #endMs: number;
  readonly #scale: number;

  private constructor(world: World, endMs: number, scale: number, isDefault: boolean, signal: AbortSignal | undefined) {
    this.signal = signal;
    this.isDefault = isDefault;
    this.#world = world;
    this.#endMs = endMs;
    this.#scale = scale;
  }

  /** The close that `options` are a part of, or else one that begins now. */
  static of(world: World, options: CloseOptions | undefined, defaultMs: number = defaultCloseMs): Closing {
    if (options instanceof Closing) return options;
    const limitMs = options?.timeoutMs ?? defaultMs;
    const endMs = limitMs > maxTimerMs ? Number.POSITIVE_INFINITY : world.clock.monotonicMs() + limitMs;
    const scale = Math.min(1, limitMs / defaultCloseMs);
    return new Closing(world, endMs, scale, options?.timeoutMs === undefined, options?.signal);
  }

  /** The time that is left. It is 0 once the signal has aborted. */
  get timeoutMs(): number {
    return this.signal?.aborted === true ? 0 : Math.max(0, this.#endMs - this.#world.clock.monotonicMs());
  }

  /** The limits of a step that begins now. */
  step({ leastMs = 0, reserveMs = 0, usualMs = Number.POSITIVE_INFINITY }: ClosingStep): Closing {
    const nowMs = this.#world.clock.monotonicMs();
    const ownEndMs = Math.max(this.#endMs - reserveMs * this.#scale, nowMs + leastMs * this.#scale);
    const endMs = this.isDefault ? Math.min(ownEndMs, nowMs + usualMs) : ownEndMs;
    return new Closing(this.#world, endMs, this.#scale, this.isDefault, this.signal);
  }

  /** The same time with another signal. */
  withSignal(signal: AbortSignal): Closing {
    return new Closing(this.#world, this.#endMs, this.#scale, this.isDefault, signal);
  }

  /** A deadline that ends with the time or the signal. */
  deadline(): Deadline {
    return new Deadline(this.#world, { timeoutMs: this.timeoutMs, signal: this.signal });
  }

  /** Resolves with whether `work` has ended within the limits, and rejects if it has failed within them. */
  wait(work: Promise<unknown>): Promise<boolean> {
    return new Promise((resolve, reject) => {
      const unlisten = this.deadline().onEnd(() => resolve(false));
      work.finally(unlisten).then(() => resolve(true), reject);
    });
  }
}

/** The close of something that cuts its parts off at the deadline. It runs once, and the limits of a later call can shorten it. */
export class SingleClose {
  readonly #world: World;
  readonly #givingUp = new AbortController();
  #closed: Promise<void> | undefined;

  constructor(world: World) {
    this.#world = world;
  }

  get hasBegun(): boolean {
    return this.#closed !== undefined;
  }

  /** All calls get the promise of the first call's `close`. */
  run(
    options: CloseOptions | undefined,
    close: (closing: Closing) => Promise<void>,
    defaultMs?: number,
  ): Promise<void> {
    const giveUp = (): void => this.#givingUp.abort(options?.signal?.reason);
    const unlisten = whenAborted(options?.signal, giveUp);
    let timer: TimerHandle | undefined;
    const timeoutMs = options?.timeoutMs ?? Number.POSITIVE_INFINITY;
    if (this.hasBegun && timeoutMs <= maxTimerMs) timer = this.#world.timers.after(timeoutMs, giveUp);
    this.#closed ??= close(Closing.of(this.#world, options, defaultMs).withSignal(this.#givingUp.signal));
    const release = (): void => {
      unlisten();
      timer?.cancel();
    };
    this.#closed.then(release, release);
    return this.#closed;
  }
}
