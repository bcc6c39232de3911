// The callbacks within which the present code runs: those of `transaction`, `update` and `rewrite`. Each may run again, and its attempt may
// come to nothing, so a write that it makes on the side would be repeated, and outlast a failure. The calls that write are refused there, at
// their very beginning. The calls that read are allowed, and tell the transaction what they read, so that its commit checks that too.
//
// The callback travels in the asynchronous context, which timers and sockets inherit too. So only the calls of a program ask for it, and
// the library calls a program's handlers outside of it.
import { AsyncLocalStorage } from 'node:async_hooks';
import { types } from 'node:util';
import type { ClientTransaction, OuterRead } from '@flotilla/txn-client';
import { invalid, shown } from '../call-options.ts';
import { type Home, isSameDatabase } from './collection-home.ts';

type CheckingTransaction = Pick<ClientTransaction<unknown>, 'beginOuterRead' | 'endOuterReads'>;

/** One attempt of a callback. Whatever the attempt has started may keep this alive, so it lets go of the transaction at its end. */
interface ClosureRun {
  readonly home: Home;
  readonly call: 'transaction' | 'update' | 'rewrite';
  tx: CheckingTransaction | undefined;
  hasEnded: boolean;
}

const runs = new AsyncLocalStorage<readonly ClosureRun[]>();

const running = (): ClosureRun[] => (runs.getStore() ?? []).filter(({ hasEnded }) => !hasEnded);

const runOn = (home: Home): ClosureRun | undefined =>
  runs.getStore()?.findLast((run) => !run.hasEnded && isSameDatabase(run.home, home));

/** Runs the callback of a `call` on the database `home`. `tx` checks its outer reads. A callback that returns at once costs no promise. */
export function runAsClosure<Result>(
  home: Home,
  call: ClosureRun['call'],
  closure: () => Result | PromiseLike<Result>,
  tx?: CheckingTransaction,
): Result | Promise<Result> {
  const run: ClosureRun = { home, call, tx, hasEnded: false };
  const end = (): void => {
    run.tx?.endOuterReads();
    run.tx = undefined;
    run.hasEnded = true;
  };
  let result: Result | Promise<Result> | undefined;
  try {
    result = runs.run([...running(), run], () => adopted(closure()));
    return types.isPromise(result) ? (result as Promise<Result>).finally(end) : result;
  } finally {
    if (!types.isPromise(result)) end();
  }
}

/** A query builder begins its work only when its `then` is called, which has to happen in the context in which it was returned. */
function adopted<Result>(result: Result | PromiseLike<Result>): Result | Promise<Result> {
  const isThenable = typeof (result as Partial<PromiseLike<Result>> | undefined)?.then === 'function';
  return isThenable ? Promise.resolve(result) : (result as Result);
}

/** Runs work, and all that the work starts, outside the callbacks on one database, or on any. */
export function outsideClosures<Result>(work: () => Result, home?: Home): Result {
  if (typeof work !== 'function')
    throw invalid(`outside: expected a function, as in outside(() => audit.add(record)), got ${shown(work)}`);
  return runs.run(home === undefined ? [] : running().filter((run) => !isSameDatabase(run.home, home)), work);
}

/**
 * Calls `work` at once, and returns its result. What it does and starts is no part of any transaction, `update` or `rewrite` whose callback
 * is running: its writes are allowed, outlast a rollback and are repeated by each attempt, and no commit checks its reads.
 */
export function outside<Result>(work: () => Result): Result {
  return outsideClosures(work);
}

/**
 * Where a read of the database `home` has to note what it reads, if the callback of a transaction on that database is running. Such a read
 * must not be older than the transaction, and so ignores `maxStaleMs`.
 */
export function beginOuterRead(home: Home): OuterRead | undefined {
  return runOn(home)?.tx?.beginOuterRead();
}

/** Binds a function to the callbacks that are running now. A scan belongs to the place of its call, wherever its first item is asked for. */
export function boundToClosures<Args extends unknown[], Result>(
  work: (...args: Args) => Result,
): (...args: Args) => Result {
  const present = runs.getStore();
  return (...args) => (runs.getStore() === present ? work(...args) : runs.run(present ?? [], work, ...args));
}

/**
 * The error for a call that writes to the database `home`, if a callback on that database is running.
 *
 * @param instead what does the same within a transaction, if anything does.
 */
export function refusalInClosure(home: Home, call: string, instead?: string): Error | undefined {
  const run = runOn(home);
  if (run === undefined) return undefined;
  const repeated = 'be repeated whenever the function runs again';
  if (run.call !== 'transaction') {
    const advice = `Call it before or after the ${run.call}, make both writes in one transaction, or write outside(() => …)`;
    return invalid(
      `${call}: refused inside the function of ${run.call} on the same database: it would ${repeated}. ${advice} if that is meant; 'flotilla' exports outside`,
    );
  }
  const advice = instead === undefined ? 'Call it before or after the transaction' : `Write ${instead}`;
  return invalid(
    `${call}: refused inside the function of a transaction on the same database: it would outlast a rollback, and ${repeated}. ${advice}, or tx.outside(() => …) if that is meant; for code without a tx, 'flotilla' exports outside`,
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
