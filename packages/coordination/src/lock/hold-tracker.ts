import { namingCaller } from '@flotilla/client';
import { type CloseOptions, Closing, closeOptionCheck, type Deadline, whenAborted } from '@flotilla/runtime';
import { callScope, type ScopeOptions } from '../call-scope.ts';
import { ClosedError } from '../coordination-error.ts';
import { sessionsOf } from '../session/backend-sessions.ts';
import { inBackground } from '../session/session.ts';
import { defaultTtlMs, type LineOptions } from './line-options.ts';
import type { PlaceRequest } from './place-in-line.ts';
import type { SessionHold, SessionHoldOptions } from './session-hold.ts';
import { type LineRequest, standInLine } from './stand-in-line.ts';

/** A lock, or another place in a line, that is waited for. */
export interface Wanted extends ScopeOptions {
  /** For messages: `the lock "a"`. */
  readonly what: string;
  readonly place: PlaceRequest;
  /** The default of the options unless given. */
  readonly ttlMs?: number | undefined;
  /** Acquires only if that needs no waiting. */
  readonly onlyIfFree?: boolean;
  readonly enter?: LineRequest['enter'];
  readonly onLease?: LineRequest['onLease'];
  readonly mayPass?: LineRequest['mayPass'];
}

const checkCloseOptions = closeOptionCheck('close');

/** Tracks the holds that were acquired through one object. Closing it releases all of them and ends all waits. */
export class HoldTracker implements AsyncDisposable {
  readonly options: LineOptions;
  readonly #what: string;
  readonly #closed = new AbortController();
  readonly #held = new Set<SessionHold>();
  /** Pending removals of abandoned places. */
  readonly #tidying = new Set<Promise<void>>();

  /** @param what The name of the owner, for the message of the error: `the election "a"`. */
  constructor(what: string, options: LineOptions) {
    this.#what = what;
    this.options = options;
  }

  /** A scope for a call, which also ends when the tracker is closed. */
  scope(action: string, options: ScopeOptions): Deadline {
    return callScope(this.options.runtime, action, options, [this.#closed.signal]);
  }

  /** Waits in line and tracks the resulting hold; `undefined` when `onlyIfFree` is set and the hold is taken. */
  async acquire<Hold extends SessionHold>(
    wanted: Wanted,
    make: (options: SessionHoldOptions) => Hold,
  ): Promise<Hold | undefined> {
    const { backend, runtime, renewIntervalMs } = this.options;
    const { what, place, enter, onLease, mayPass, signal, timeoutMs, onlyIfFree = false } = wanted;
    const ttlMs = wanted.ttlMs ?? this.options.defaultTtlMs ?? defaultTtlMs;
    const onAbandoned = (tidying: Promise<void>): void => {
      this.#tidying.add(tidying);
      void tidying.then(() => this.#tidying.delete(tidying));
    };
    const stand = { backend, runtime, what, place, closed: this.#closed.signal, onAbandoned, enter, onLease, mayPass };
    const options = await namingCaller(standInLine(stand, { signal, timeoutMs, ttlMs, renewIntervalMs }, onlyIfFree));
    return options === undefined ? undefined : this.keep(make(options));
  }

  /** Keeps a hold until it ends. @throws {ClosedError} when this was closed meanwhile; the hold is released. */
  keep<Hold extends SessionHold>(hold: Hold): Hold {
    if (this.#closed.signal.aborted) {
      hold.release(inBackground).catch(() => {});
      throw this.#closed.signal.reason;
    }
    this.#held.add(hold);
    whenAborted(hold.signal, () => this.#held.delete(hold));
    return hold;
  }

  /** Idempotent. Resolves when all was released and nothing is left of abandoned waits, or at the limits. */
  async close(given?: CloseOptions): Promise<void> {
    const options = checkCloseOptions(given);
    const { backend, runtime } = this.options;
    const closing = Closing.of(runtime, options);
    this.#closed.abort(new ClosedError(`${this.#what} closed`));
    await Promise.all([...this.#held].map((hold) => hold.release(closing)));
    if (this.#tidying.size === 0) return;
    const { waits } = sessionsOf(backend, runtime);
    await waits.waitOrWarn(Promise.all(this.#tidying), closing, 'the removal of abandoned places in a line');
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
