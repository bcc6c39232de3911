/** A gRPC status as an error. */
export type StatusError = Error & {
  readonly code: number;
  readonly details: string;
  /** The other trailers that came with the status. */
  readonly trailers?: Readonly<Record<string, string>> | undefined;
};

/**
 * How a call has failed, whichever carrier it took.
 *
 * - `refused`: with a gRPC status. The caller knows which statuses its server gives only before it acts.
 * - `notSent`: the request has not left this process, or the server has said that it did not begin it.
 * - `broken`: the request was sent, and no answer came; it may have taken effect.
 */
export type CallFailure =
  | { readonly type: 'refused'; readonly cause: StatusError }
  | { readonly type: 'notSent' | 'broken'; readonly cause: unknown };

/** How a single call ended. */
export type CallOutcome<Response> = { readonly type: 'answered'; readonly response: Response } | CallFailure;

/** The limits of one call. */
export interface CallLimits {
  readonly signal?: AbortSignal | undefined;
  /** The longest that the answer may take. */
  readonly timeoutMs?: number | undefined;
}

/** The listener of a stream. It hears nothing after `onEnd`, and nothing after the stream was cancelled. */
export interface StreamEvents<Response> {
  onMessage?(message: Response): void;
  /** There is room again, after a write that said that there is none. */
  onDrain?(): void;
  /** The connection will be given up soon, so an endless stream should be opened anew. What was sent is still answered. */
  onRetired?(): void;
  /** Without a failure, the server has ended the stream in order. */
  onEnd(failure: CallFailure | undefined): void;
}

/** The caller's end of a stream. */
export interface OpenStream<Request> {
  /** Answers whether there is room for more. */
  write(message: Request): boolean;
  /** Sends nothing more; what was sent is still answered. */
  end(): void;
  /** Ends the stream at once. */
  cancel(): void;
  /** Makes the server wait. The messages that are under way still arrive. */
  pause(): void;
  resume(): void;
}

/** The error for a status. */
export function statusError(code: number, details: string, trailers?: StatusError['trailers']): StatusError {
  return Object.assign(new Error(details), { code, details }, trailers === undefined ? {} : { trailers });
}
