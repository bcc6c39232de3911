// While a simulation runs, the globals of time and chance ask the asynchronous context whose they are. Code that a simulation has started
// gets those of its simulated process. All other code, such as the test runner and other tests, gets what was there before.
import { AsyncLocalStorage } from 'node:async_hooks';
import { syncBuiltinESMExports } from 'node:module';
import nodeTimers from 'node:timers';
import timerPromises from 'node:timers/promises';
import type { Runtime, TimerHandle, Timers } from '@flotilla/runtime';
import { type NumberedTimers, VirtualTimer } from './virtual-timer.ts';

/** A simulated process, as the globals see it. */
export interface Scope extends Pick<Runtime, 'clock' | 'random' | 'timers'> {
  readonly numbered: NumberedTimers;
  /** Takes Flotilla's warnings, of which the faults cause many. */
  readonly onWarning: (text: string) => void;
  readonly onUnhandledRejection: (reason: unknown) => void;
}

interface WaitOptions {
  readonly signal?: AbortSignal | undefined;
}

/** An immediate takes some time, or a loop of them that waits for the clock would never end. */
const immediateMs = 0.05;

const scopes = new AsyncLocalStorage<Scope>();
let simulations = 0;
let replacements: DisposableStack | undefined;

/** Runs `work`, and all that it starts, in a simulated process. */
export function runInScope<Result>(scope: Scope, work: () => Result): Result {
  return scopes.run(scope, work);
}

/** Replaces the globals until the result is disposed of, and that of every other call. */
export function virtualGlobals(): Disposable {
  replacements ??= replaceAll();
  simulations += 1;
  return {
    [Symbol.dispose]() {
      simulations -= 1;
      if (simulations > 0) return;
      replacements?.dispose();
      replacements = undefined;
    },
  };
}

function replaceAll(): DisposableStack {
  using undo = new DisposableStack();
  undo.defer(syncBuiltinESMExports);
  for (const owner of [globalThis, nodeTimers]) replaceTimers(undo, owner);
  replaceTimerPromises(undo);
  replaceClocks(undo);
  replace(undo, Math, 'random', ({ random }) => random.fraction());
  wrap(undo, process, 'emitWarning', {
    apply(emit, target, args) {
      const scope = args[1]?.type === 'FlotillaWarning' ? scopes.getStore() : undefined;
      return scope === undefined ? Reflect.apply(emit, target, args) : scope.onWarning(`${args[1].code}: ${args[0]}`);
    },
  });
  process.on('unhandledRejection', onUnhandledRejection);
  undo.defer(() => process.off('unhandledRejection', onUnhandledRejection));
  syncBuiltinESMExports();
  return undo.move();
}

function onUnhandledRejection(reason: unknown): void {
  const scope = scopes.getStore();
  if (scope !== undefined) scope.onUnhandledRejection(reason);
  // Without this listener, Node would have thrown it.
  else if (process.listenerCount('unhandledRejection') === 1) throw reason;
}

function replaceTimers(undo: DisposableStack, owner: object): void {
  const start = (scope: Scope, callback: unknown, args: unknown[], arm: (fire: () => void) => TimerHandle) => {
    if (typeof callback !== 'function') throw new TypeError(`the callback must be a function; got ${typeof callback}`);
    function call(this: VirtualTimer): void {
      Reflect.apply(callback as () => void, this, args);
    }
    return new VirtualTimer(arm, call, scope.numbered);
  };
  replace(undo, owner, 'setTimeout', (scope, callback, ms, ...args) =>
    start(scope, callback, args, (fire) => scope.timers.after(delayOf(ms), fire)),
  );
  replace(undo, owner, 'setInterval', (scope, callback, ms, ...args) =>
    start(scope, callback, args, (fire) => scope.timers.every(delayOf(ms), fire)),
  );
  replace(undo, owner, 'setImmediate', (scope, callback, ...args) =>
    start(scope, callback, args, (fire) => scope.timers.after(immediateMs, fire)),
  );
  for (const name of ['clearTimeout', 'clearInterval', 'clearImmediate']) {
    wrap(undo, owner, name, {
      apply(clear, target, [timer]) {
        const numbered = typeof timer === 'object' ? timer : scopes.getStore()?.numbered.get(Number(timer));
        if (numbered instanceof VirtualTimer) numbered.close();
        else Reflect.apply(clear, target, [timer]);
      },
    });
  }
}

function replaceTimerPromises(undo: DisposableStack): void {
  replace(undo, timerPromises, 'setTimeout', ({ timers }, ms, value, options) =>
    wait(timers, delayOf(ms), options).then(() => value),
  );
  replace(undo, timerPromises, 'setImmediate', ({ timers }, value, options) =>
    wait(timers, immediateMs, options).then(() => value),
  );
  replace(undo, timerPromises, 'setInterval', async function* ({ clock, timers }, ms, value, options) {
    for (let dueMs = clock.monotonicMs() + delayOf(ms); ; dueMs += delayOf(ms)) {
      await wait(timers, Math.max(0, dueMs - clock.monotonicMs()), options);
      yield value;
    }
  });
  replace(undo, timerPromises.scheduler, 'wait', ({ timers }, ms, options) => wait(timers, delayOf(ms), options));
  replace(undo, timerPromises.scheduler, 'yield', ({ timers }) => wait(timers, immediateMs, undefined));
  replace(undo, AbortSignal, 'timeout', ({ timers }, ms) => {
    const controller = new AbortController();
    const abort = () => controller.abort(new DOMException('The operation was aborted due to timeout', 'TimeoutError'));
    timers.after(delayOf(ms), AsyncLocalStorage.bind(abort));
    return controller.signal;
  });
}

function replaceClocks(undo: DisposableStack): void {
  replace(undo, performance, 'now', ({ clock }) => clock.monotonicMs());
  replace(undo, Date, 'now', ({ clock }) => clock.wallMs());
  const { prototype } = Date;
  wrap(undo, globalThis, 'Date', {
    construct(RealDate, args, newTarget) {
      const scope = args.length === 0 ? scopes.getStore() : undefined;
      return Reflect.construct(RealDate, scope === undefined ? args : [scope.clock.wallMs()], newTarget);
    },
    apply: () => new Date().toString(),
  });
  set(undo, prototype, 'constructor', Date);
  const instantOf = ({ clock }: Scope) => Temporal.Instant.fromEpochMilliseconds(clock.wallMs());
  const zonedOf = (scope: Scope, zone: unknown = Temporal.Now.timeZoneId()) =>
    instantOf(scope).toZonedDateTimeISO(zone as string);
  replace(undo, Temporal.Now, 'instant', instantOf);
  replace(undo, Temporal.Now, 'zonedDateTimeISO', zonedOf);
  replace(undo, Temporal.Now, 'plainDateTimeISO', (scope, zone) => zonedOf(scope, zone).toPlainDateTime());
  replace(undo, Temporal.Now, 'plainDateISO', (scope, zone) => zonedOf(scope, zone).toPlainDate());
  replace(undo, Temporal.Now, 'plainTimeISO', (scope, zone) => zonedOf(scope, zone).toPlainTime());
}

/** Node takes 1 ms for any delay that is out of range. */
function delayOf(given: unknown): number {
  const ms = Math.trunc(Number(given));
  return ms >= 1 && ms < 2 ** 31 ? ms : 1;
}

/** Sleeps, and rejects as `node:timers/promises` does. */
function wait(timers: Timers, ms: number, options: unknown): Promise<void> {
  return timers.sleep(ms, (options as WaitOptions | undefined)?.signal).catch((cause: unknown) => {
    throw Object.assign(new Error('The operation was aborted', { cause }), { name: 'AbortError', code: 'ABORT_ERR' });
  });
}

/** Has a function call `virtual` in its place, wherever a simulation is the caller. */
function replace(
  undo: DisposableStack,
  owner: object,
  name: string,
  virtual: (scope: Scope, ...args: unknown[]) => unknown,
): void {
  wrap(undo, owner, name, {
    apply(real, target, args) {
      const scope = scopes.getStore();
      return scope === undefined ? Reflect.apply(real, target, args) : virtual(scope, ...args);
    },
  });
}

/** A proxy keeps the function's properties, such as that for `util.promisify`. */
function wrap(undo: DisposableStack, owner: object, name: string, handler: ProxyHandler<() => unknown>): void {
  set(undo, owner, name, new Proxy(Reflect.get(owner, name), handler));
}

function set(undo: DisposableStack, owner: object, name: string, value: unknown): void {
  const before = Object.getOwnPropertyDescriptor(owner, name);
  Object.defineProperty(owner, name, {
    value,
    configurable: true,
    writable: true,
    enumerable: before?.enumerable ?? false,
  });
  undo.defer(() => {
    if (before === undefined) Reflect.deleteProperty(owner, name);
    else Object.defineProperty(owner, name, before);
  });
}
