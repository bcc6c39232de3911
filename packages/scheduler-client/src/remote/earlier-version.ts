import { grpcStatus } from '@flotilla/rpc';

/** The answer of a call, or `fallback` where the scheduler is of an earlier version that lacks the call. */
export function unlessUnimplemented<T>(call: Promise<T>, fallback: T): Promise<T> {
  return call.catch((error: Error) => {
    if ((error.cause as { readonly code?: unknown } | undefined)?.code !== grpcStatus.UNIMPLEMENTED) throw error;
    return fallback;
  });
}
