// Test runners replace the global timers, and those of `node:timers`, with fakes that fire only when a test says so. A database on such
// timers would hang. So the real functions are taken when this module is loaded. Where the fakes came first, the timeouts of sockets
// stand in: Node arms those without any function that a test could replace.
import nodeTimers from 'node:timers';

/** A timeout of the event loop. */
export interface LoopTimer {
  ref(): unknown;
  unref(): unknown;
}

/** The functions on which timers are built. */
export interface TimerSource<Timer extends LoopTimer = LoopTimer> {
  setTimeout(callback: () => void, delayMs: number): Timer;
  clearTimeout(timer: Timer): void;
  setInterval(callback: () => void, periodMs: number): Timer;
  clearInterval(timer: Timer): void;
  setImmediate(callback: () => void): unknown;
}

/** Keeps the process alive while it is referenced, which a socket's timeout does not. */
let anchor: LoopTimer | undefined;
const referenced = new Set<SocketTimer>();

class SocketTimer implements LoopTimer {
  #callback: (() => void) | undefined;

  constructor(callback: () => void, delayMs: number, repeats: boolean) {
    this.#callback = callback;
    const { Socket } = process.getBuiltinModule('node:net');
    const arm = () => new Socket().setTimeout(Math.max(1, delayMs), fire);
    const fire = (): void => {
      const due = this.#callback;
      if (due !== undefined && repeats) arm();
      else this.clear();
      due?.();
    };
    arm();
    this.ref();
  }

  ref(): void {
    if (this.#callback === undefined) return;
    referenced.add(this);
    anchor ??= new (process.getBuiltinModule('node:worker_threads').MessageChannel)().port1;
    anchor.ref();
  }

  unref(): void {
    if (referenced.delete(this) && referenced.size === 0) anchor?.unref();
  }

  /** The timeout runs out by itself, because the socket might clear it with a fake. */
  clear(): void {
    this.#callback = undefined;
    this.unref();
  }
}

const standIns: TimerSource<SocketTimer> = {
  setTimeout: (callback, delayMs) => new SocketTimer(callback, delayMs, false),
  clearTimeout: (timer) => timer.clear(),
  setInterval: (callback, periodMs) => new SocketTimer(callback, periodMs, true),
  clearInterval: (timer) => timer.clear(),
  setImmediate: (callback) => process.getBuiltinModule('node:timers/promises').scheduler.yield().then(callback),
};

/** The fakes of Vitest, Jest and Sinon know their clock, and those of `node:test` are bound methods. */
function isFake(timerFunction: (...args: never[]) => unknown): boolean {
  return 'clock' in timerFunction || timerFunction.name.startsWith('bound ');
}

function findRealTimers(): TimerSource {
  const { clearInterval, clearTimeout, setImmediate, setInterval, setTimeout } = nodeTimers;
  const found = { clearInterval, clearTimeout, setImmediate, setInterval, setTimeout };
  return Object.values(found).some(isFake) ? standIns : (found as TimerSource<NodeJS.Timeout>);
}

/** Timers that follow real time, whatever a test has faked before or after this module was loaded. */
export const realTimers: TimerSource = findRealTimers();

/** `process.nextTick`, which Jest's fake timers replace too. Where the fake came first, the callback waits for a turn of the event loop. */
export const realNextTick: (callback: () => void) => void = isFake(process.nextTick)
  ? realTimers.setImmediate
  : process.nextTick;
