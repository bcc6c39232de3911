import { schedulerpb } from '@flotilla/protocol';
import { type CallFailure, type StatusError, grpcStatus as status } from '@flotilla/rpc';
import { SchedulerError, type SchedulerErrorCode } from '../scheduler-error.ts';

/**
 * Refuses an answer that tells of an error, or that another cluster gave.
 *
 * @throws {SchedulerError} with the code that the header tells.
 */
export function refuseHeaderError(header: schedulerpb.ResponseHeader | undefined, clusterId: number | undefined): void {
  if (header === undefined) return;
  if (isOfOtherCluster(header, clusterId)) {
    const message = `this scheduler serves cluster ${header.clusterId}, not ${clusterId}`;
    throw new SchedulerError('clusterIdMismatch', message);
  }
  const { error } = header;
  if (error === undefined || error.type === schedulerpb.ErrorType.OK) return;
  throw new SchedulerError(codeOf(error.type), error.message);
}

/** Whether an answer comes from another cluster than the expected one, where both are known. */
export function isOfOtherCluster(
  header: schedulerpb.ResponseHeader | undefined,
  clusterId: number | undefined,
): boolean {
  return header !== undefined && clusterId !== undefined && header.clusterId !== 0 && header.clusterId !== clusterId;
}

/** Converts the failure of a call into a `SchedulerError`. */
export function errorOfFailure(failure: CallFailure, address: string): SchedulerError {
  if (failure.type !== 'refused') return unavailableAt(address, failure.cause);
  const error = failure.cause;
  const message = error.details || error.message;
  switch (error.code) {
    case status.UNAVAILABLE:
    case status.DEADLINE_EXCEEDED:
    case status.CANCELLED:
      return unavailableAt(address, error);
    case status.FAILED_PRECONDITION:
      return new SchedulerError('impossible', message, { cause: error });
    case status.UNAUTHENTICATED:
    case status.PERMISSION_DENIED:
      return new SchedulerError('denied', message, { cause: error });
    case status.INVALID_ARGUMENT:
      return new SchedulerError('invalidArgument', message, { cause: error });
    default:
      return new SchedulerError('unknown', message, { cause: error });
  }
}

/** How failures of the transport begin or end, and what they mean to a user. */
const transportFailures: readonly (readonly [RegExp, string])[] = [
  [/ECONNREFUSED/, 'the connection was refused'],
  [/ENOTFOUND|EAI_AGAIN/, 'its host name cannot be resolved'],
  [/EHOSTUNREACH|ENETUNREACH/, 'there is no route to its host'],
  [/ECONNRESET|EPIPE|^the connection was lost|^the stream was reset/, 'the connection was lost'],
  [/ETIMEDOUT|^no answer in/, 'the call has timed out'],
  [/^no connection to/, 'no connection could be made'],
];

/** The error for a call that the scheduler at `address` has not served. The transport's own words stay in the cause. */
export function unavailableAt(address: string, cause: unknown): SchedulerError {
  const { details, message } = (cause ?? {}) as Partial<StatusError>;
  const said = details || message;
  const reason = transportFailures.find(([pattern]) => pattern.test(said ?? ''))?.[1] ?? said ?? 'no answer came';
  return new SchedulerError('unavailable', `the scheduler at ${address} is not available: ${reason}`, { cause });
}

function codeOf(type: schedulerpb.ErrorType): SchedulerErrorCode {
  switch (type) {
    case schedulerpb.ErrorType.NOT_BOOTSTRAPPED:
      return 'notBootstrapped';
    case schedulerpb.ErrorType.ALREADY_BOOTSTRAPPED:
      return 'alreadyBootstrapped';
    case schedulerpb.ErrorType.STORE_TOMBSTONE:
      return 'storeTombstone';
    case schedulerpb.ErrorType.STORE_OUTDATED:
      return 'storeOutdated';
    case schedulerpb.ErrorType.REGION_NOT_FOUND:
      return 'regionNotFound';
    default:
      return 'unknown';
  }
}
