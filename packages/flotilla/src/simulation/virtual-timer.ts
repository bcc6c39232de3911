import { AsyncLocalStorage } from 'node:async_hooks';
import type { TimerHandle, Timers } from '@flotilla/runtime';

/** The timers whose numbers a program has asked for, since it may clear them by those. */
export type NumberedTimers = Map<number, VirtualTimer>;

/** Far above the numbers of real timers. */
const firstNumber = 2 ** 40;

/** What `setTimeout`, `setInterval` and `setImmediate` return in a simulation. No timer keeps a simulation from ending. */
export class VirtualTimer implements Disposable {
  readonly #arm: () => TimerHandle;
  readonly #numbered: NumberedTimers;
  #handle: TimerHandle | undefined;
  #number: number | undefined;
  #hasRef = true;

  constructor(arm: (fire: () => void) => TimerHandle, callback: () => void, numbered: NumberedTimers) {
    const fire = AsyncLocalStorage.bind(() => callback.call(this));
    this.#arm = () => arm(fire);
    this.#numbered = numbered;
    this.#handle = this.#arm();
  }

  ref(): this {
    this.#hasRef = true;
    return this;
  }

  unref(): this {
    this.#hasRef = false;
    return this;
  }

  hasRef(): boolean {
    return this.#hasRef;
  }

  refresh(): this {
    this.#handle?.cancel();
    this.#handle &&= this.#arm();
    return this;
  }

  close(): this {
    this.#handle?.cancel();
    this.#handle = undefined;
    return this;
  }

  [Symbol.dispose](): void {
    this.close();
  }

  [Symbol.toPrimitive](): number {
    this.#number ??= firstNumber + this.#numbered.size;
    this.#numbered.set(this.#number, this);
    return this.#number;
  }
}

/** Timers whose callbacks run in the asynchronous context that has armed them, as those of Node do. */
export function keepingContext(timers: Timers): Timers {
  return {
    after: (delayMs, callback) => timers.after(delayMs, AsyncLocalStorage.bind(callback)),
    every: (periodMs, callback) => timers.every(periodMs, AsyncLocalStorage.bind(callback)),
    defer: (callback) => timers.defer(AsyncLocalStorage.bind(callback)),
    sleep: (delayMs, signal) => timers.sleep(delayMs, signal),
  };
}
