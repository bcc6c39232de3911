import { FlotillaError, hasCode, lacksDescriptors } from '@flotilla/runtime';
import { grpcStatus as status } from './grpc/grpc-status.ts';

/** Why a call was refused or given up; each has one gRPC status. */
export type RequestErrorCode =
  | 'invalidArgument'
  | 'permissionDenied'
  | 'failedPrecondition'
  | 'resourceExhausted'
  | 'unimplemented'
  | 'unavailable'
  | 'deadlineExceeded'
  | 'cancelled'
  | 'internal';

/** A call that ends with a status rather than with an answer. Its message goes to the caller as it is. */
export class RequestError extends FlotillaError {
  readonly code: RequestErrorCode;
  readonly trailers?: CallStatus['trailers'];

  constructor(code: RequestErrorCode, message: string, options?: ErrorOptions & Pick<CallStatus, 'trailers'>) {
    super(message, options);
    this.name = 'RequestError';
    this.code = code;
    this.trailers = options?.trailers;
  }
}

/** A gRPC status with its text. */
export interface CallStatus {
  readonly code: number;
  readonly details: string;
  /** Further fields that the caller gets with the status. */
  readonly trailers?: Readonly<Record<string, string>> | undefined;
}

const statusOfCode: Readonly<Record<RequestErrorCode, number>> = {
  invalidArgument: status.INVALID_ARGUMENT,
  permissionDenied: status.PERMISSION_DENIED,
  failedPrecondition: status.FAILED_PRECONDITION,
  resourceExhausted: status.RESOURCE_EXHAUSTED,
  unimplemented: status.UNIMPLEMENTED,
  unavailable: status.UNAVAILABLE,
  deadlineExceeded: status.DEADLINE_EXCEEDED,
  cancelled: status.CANCELLED,
  internal: status.INTERNAL,
};

/** The gRPC status that tells a caller of `error`; an error that nobody foresaw is `INTERNAL` with its code, if it has one. */
export function statusOf(error: unknown): CallStatus {
  if (error instanceof RequestError) {
    const { code, message, trailers } = error;
    return { code: statusOfCode[code], details: message, ...(trailers && { trailers }) };
  }
  if (Error.isError(error) && hasCode(error, 'engineCorrupted'))
    return { code: status.DATA_LOSS, details: error.message };
  if (lacksDescriptors(error)) return { code: status.INTERNAL, details: 'internal error: too many open files' };
  const code = (error as { readonly code?: unknown } | null)?.code;
  return { code: status.INTERNAL, details: typeof code === 'string' ? `internal error: ${code}` : 'internal error' };
}

/** Whether a status stands for an error that nobody foresaw, which the server should log. */
export function isInternal({ details }: CallStatus): boolean {
  return details.startsWith('internal error');
}
