import { grpcStatus } from '@flotilla/rpc';

/** Whether a call has failed because its server lacks it, as one of an earlier version may. */
export function isUnimplemented(error: unknown): boolean {
  if (!Error.isError(error)) return false;
  const cause = error.cause as { readonly code?: unknown } | undefined;
  return cause?.code === grpcStatus.UNIMPLEMENTED || isUnimplemented(cause);
}

/** The answer of a call, or `fallback` where the scheduler is of an earlier version that lacks the call. */
export function unlessUnimplemented<T>(call: Promise<T>, fallback: T): Promise<T> {
  return call.catch((error: unknown) => {
    if (!isUnimplemented(error)) throw error;
    return fallback;
  });
}
