import { type CallFailure, grpcStatus as status } from '@flotilla/rpc';
import { lacksDescriptors } from '@flotilla/runtime';
import {
  type ClientError,
  DamagedDataError,
  DeniedError,
  InvalidArgumentError,
  RejectedError,
} from './client-error.ts';
import type { AttemptFailure } from './store-channels.ts';

/** Whether a store refuses a request with that status before it acts on it. */
function isRefusal(code: number): boolean {
  const { INVALID_ARGUMENT, PERMISSION_DENIED, UNAUTHENTICATED, UNIMPLEMENTED } = status;
  return [INVALID_ARGUMENT, UNIMPLEMENTED, UNAUTHENTICATED, PERMISSION_DENIED].some((refusal) => refusal === code);
}

/** Whether an answer was too large to be sent or taken in. */
export function isTooLarge(cause: unknown): boolean {
  return (cause as { readonly code?: unknown } | undefined)?.code === status.RESOURCE_EXHAUSTED;
}

/** What a store, also one of this process, has said of a limit that it has reached; `undefined` for any other cause. */
export function exhaustionOf(cause: unknown): string | undefined {
  const { code, details, message } = (cause ?? {}) as Partial<Record<'code' | 'details' | 'message', unknown>>;
  return code === status.RESOURCE_EXHAUSTED || code === 'resourceExhausted' ? String(details ?? message) : undefined;
}

/** The error for a call that a store has ended because it met damaged data; `undefined` for any other cause. */
export function damageError(name: string, cause: unknown): DamagedDataError | undefined {
  const { code, details } = (cause ?? {}) as { readonly code?: unknown; readonly details?: unknown };
  return code === status.DATA_LOSS ? new DamagedDataError(name, String(details), { cause }) : undefined;
}

/** What a store has said of a request that it did not begin, to follow a message; empty for any other cause. */
export function reasonOf(cause: unknown): string {
  if (lacksDescriptors(cause)) return ': too many open files';
  const { code, details } = (cause ?? {}) as { readonly code?: unknown; readonly details?: unknown };
  return code === status.FAILED_PRECONDITION && typeof details === 'string' ? `: ${details}` : '';
}

/** The consequence of a call's failure for its request. */
export function failedOutcome(failure: CallFailure): AttemptFailure {
  if (failure.type !== 'refused') return failure;
  const { cause } = failure;
  // A store of another cluster, at an address that was ours: the next attempt asks where ours is now.
  if (cause.code === status.FAILED_PRECONDITION) return { type: 'notSent', cause };
  if (isRefusal(cause.code)) return { type: 'refused', isInvalid: cause.code === status.INVALID_ARGUMENT, cause };
  return { type: 'broken', cause };
}

/** The error for a call that a store has refused. */
export function refusedError(name: string, outcome: Extract<AttemptFailure, { type: 'refused' }>): ClientError {
  const { cause } = outcome;
  const { code, details } = cause as { readonly code?: unknown; readonly details?: unknown };
  const said = typeof details === 'string' ? details : cause.message;
  const text = `${name}: ${said}`;
  if (outcome.isInvalid) return new InvalidArgumentError(text, outcome);
  const isDenied = code === status.PERMISSION_DENIED || code === status.UNAUTHENTICATED;
  // A denial says what is not permitted. The request's name may be that of an inner step, which the user never asked for.
  return isDenied ? new DeniedError(said, outcome) : new RejectedError(text, outcome);
}
