import { inspect } from 'node:util';
import { Deadline, type DeadlineErrors, isUsableSignal, type Milliseconds, type Runtime } from '@flotilla/runtime';
import { CancelledError, type ClientError, DeadlineExceededError, InvalidArgumentError } from './client-error.ts';
import type { RawClientConfig } from './config.ts';

/** The options of every call of the client. */
export interface CallOptions {
  /** Gives the call up. A write that was already sent then ends with `outcomeUnknown`. */
  readonly signal?: AbortSignal | undefined;
  /** The whole time of the call, retries included, in milliseconds. */
  readonly timeoutMs?: Milliseconds | undefined;
}

/** The error of a call whose time is over. */
export function timeIsOver({ limitMs }: { readonly limitMs: number }): DeadlineExceededError {
  return new DeadlineExceededError(`the call was not done within ${Math.round(limitMs)} ms`);
}

const errors: DeadlineErrors<ClientError> = {
  timeout: (limitMs) => timeIsOver({ limitMs }),
  cancelled: (cause) => new CancelledError('the caller gave up', { cause }),
};

/** The deadline of a client's call, which has to be disposed of. */
export class CallDeadline extends Deadline<ClientError> {
  /** `startMs` is when the time began to run, by the monotonic clock. @throws {InvalidArgumentError} */
  constructor(
    { config, runtime }: { readonly config: RawClientConfig; readonly runtime: Runtime },
    { signal, timeoutMs = config.requestTimeoutMs }: CallOptions = {},
    startMs?: Milliseconds,
  ) {
    if (typeof timeoutMs !== 'number' || !(timeoutMs >= 0)) {
      throw new InvalidArgumentError(`timeoutMs: must be a number of at least 0, got ${inspect(timeoutMs)}`);
    }
    if (!isUsableSignal(signal)) throw new InvalidArgumentError('signal: must be an AbortSignal');
    super(runtime, { signal, startMs, timeoutMs }, errors);
    // Arms the timer now, so that a call whose time is over still begins one attempt.
    void this.signal;
  }
}
