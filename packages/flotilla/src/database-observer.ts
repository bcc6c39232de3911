import { inspect } from 'node:util';
import { CallObserver, CallSubject, CallTallies, databaseSpans, listedRows, observed, oneRow } from '@flotilla/client';
import type { Clock } from '@flotilla/runtime';
import { outsideClosures } from '@flotilla/transaction';
import type { ObserveOptions, SlowCall } from './observe-options.ts';

/** The calls of a database's view as bytes. */
export const byteCalls = {
  get: { key: 0, rows: oneRow },
  scan: { kind: 'items', key: 0 },
  transaction: {},
  begin: {},
  snapshot: {},
} as const;

/** The calls of a database itself. */
export const databaseCalls = {
  ...byteCalls,
  put: { key: 0, value: 1 },
  delete: { key: 0 },
  deletePrefix: { key: 0 },
  collections: { rows: listedRows },
  queues: { rows: listedRows },
  migrate: { waits: true },
  ready: { waits: true },
  backup: { waits: true },
} as const;

/** `db.changes`, which is no method of the prototype. */
export const changesCall = { kind: 'feed', waits: true } as const;

const defaultSlowCallMs = 100;

/** Has the objects observed that a database gives to its program. */
export class DatabaseObserver {
  readonly tallies = new CallTallies();
  readonly #observer: CallObserver;
  readonly #own: CallSubject;
  readonly #ofClosures: CallSubject;

  /** `address` is that of a cluster which is reached over the network. */
  constructor(clock: Clock, options: ObserveOptions = {}, address?: string) {
    const { onSlowCall, recordData, slowCallMs: thresholdMs = defaultSlowCallMs, tracing } = options;
    this.#observer = new CallObserver({
      clock,
      meterOf: (name, place) => this.tallies.of(name, place),
      spans: tracing === false ? undefined : databaseSpans(address),
      slow: onSlowCall && { thresholdMs, report: harmless(onSlowCall) },
      recordData,
    });
    this.#own = new CallSubject(this.#observer);
    this.#ofClosures = new CallSubject(this.#observer, {}, ['commit', 'rollback']);
  }

  /** For the database, its snapshots, and the transactions that the program ends. */
  readonly own = <Target extends object>(target: Target): Target => observed(target, this.#own);

  collection<Target extends { readonly name: string }>(collection: Target): Target {
    return observed(collection, new CallSubject(this.#observer, { collection: collection.name }));
  }

  queue<Target extends { readonly name: string }>(queue: Target): Target {
    return observed(queue, new CallSubject(this.#observer, { queue: queue.name }));
  }

  /** What is no function is left for the client to refuse. */
  closure<Body extends object, Result>(body: (tx: Body) => Result): (tx: Body) => Result {
    return typeof body === 'function' ? (tx) => body(observed(tx, this.#ofClosures)) : body;
  }
}

/** A listener that fails must not fail the call, which may have written. Its first failure is a warning. */
function harmless(listener: (call: SlowCall) => unknown): (call: SlowCall) => void {
  let hasWarned = false;
  const warn = (error: unknown): void => {
    if (hasWarned) return;
    hasWarned = true;
    const options = { type: 'FlotillaWarning', code: 'FLOTILLA_SLOW_CALL_LISTENER', detail: inspect(error) };
    process.emitWarning('onSlowCall has failed; its later failures are not reported', options);
  };
  return (call) => {
    try {
      Promise.resolve(outsideClosures(() => listener(call))).catch(warn);
    } catch (error) {
      warn(error);
    }
  };
}
