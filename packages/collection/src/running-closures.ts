// The closures of transactions within which the present code runs. A write that passes such a closure's transaction by would outlast a
// rollback, and be repeated with each run. So the calls that write are refused there, at their very beginning.
//
// The closure travels in the asynchronous context, which timers and sockets inherit too. So only the calls of a program ask for it, and
// the library calls a program's handlers outside of it.
import { AsyncLocalStorage } from 'node:async_hooks';
import { invalid } from './call-options.ts';
import { type Home, isSameDatabase } from './entries/collection-home.ts';

/** One run of a closure. Whatever the run has started may keep this alive, so it does not hold the transaction. */
interface ClosureRun {
  readonly home: Home;
  hasEnded: boolean;
}

const runs = new AsyncLocalStorage<readonly ClosureRun[]>();

const running = (): ClosureRun[] => (runs.getStore() ?? []).filter(({ hasEnded }) => !hasEnded);

/** Runs the closure of a transaction on the database `home`. */
export async function runAsClosure<Result>(home: Home, closure: () => Promise<Result>): Promise<Result> {
  const run: ClosureRun = { home, hasEnded: false };
  try {
    return await runs.run([...running(), run], closure);
  } finally {
    run.hasEnded = true;
  }
}

/** Runs work, and all that the work starts, outside the closures on one database, or on any. */
export function outsideClosures<Result>(work: () => Result, home?: Home): Result {
  return runs.run(home === undefined ? [] : running().filter((run) => !isSameDatabase(run.home, home)), work);
}

/**
 * The error for a call that writes to the database `home`, if a closure on that database is running.
 *
 * @param instead what does the same within the transaction, if anything does.
 */
export function refusalInClosure(home: Home, call: string, instead?: string): Error | undefined {
  if (!runs.getStore()?.some((run) => !run.hasEnded && isSameDatabase(run.home, home))) return undefined;
  const harm = 'it would outlast a rollback, and be repeated whenever the function runs again';
  const advice = instead === undefined ? 'Call it before or after the transaction' : `Write ${instead}`;
  return invalid(
    `${call}: refused inside the function of a transaction on the same database: ${harm}. ${advice}, or tx.outside(() => …) if that is meant`,
  );
}

/** Makes methods that return a promise reject inside a closure. `writes` has the name of each, with the `instead` of `refusalInClosure`. */
export function refuseInClosures<Target extends object>(
  prototype: Target,
  homeOf: (target: Target) => Home,
  writes: { readonly [Name in keyof Target]?: string | undefined },
): void {
  for (const [name, instead] of Object.entries<string | undefined>(writes)) {
    const method = Reflect.get(prototype, name) as (...args: unknown[]) => Promise<unknown>;
    const value = {
      [name](this: Target, ...args: unknown[]): Promise<unknown> {
        const refusal = refusalInClosure(homeOf(this), name, instead);
        return refusal === undefined ? Reflect.apply(method, this, args) : Promise.reject(refusal);
      },
    }[name];
    Object.defineProperty(prototype, name, { value, configurable: true, writable: true });
  }
}
