import { grpcStatus } from '@flotilla/rpc';

/** Whether a call has failed because its server lacks it, as one of an earlier version may. */
export function isUnimplemented(error: unknown): boolean {
  if (!Error.isError(error)) return false;
  const cause = error.cause as { readonly code?: unknown } | undefined;
  return cause?.code === grpcStatus.UNIMPLEMENTED || isUnimplemented(cause);
}
