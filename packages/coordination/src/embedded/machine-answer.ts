import { coordinationpb, WireError } from '@flotilla/protocol';
import { withOwnBytes } from '@flotilla/runtime';
import { BackendError, type BackendErrorCode } from '../backend/backend-error.ts';

const { ErrorCode } = coordinationpb;

/** The error code for each refusal of the machine; those of a replica that cannot answer yet are `unavailable`. */
const codes: ReadonlyMap<coordinationpb.ErrorCode, BackendErrorCode> = new Map([
  [ErrorCode.KeyNotFound, 'keyNotFound'],
  [ErrorCode.LeaseNotFound, 'leaseNotFound'],
  [ErrorCode.LeaseExists, 'leaseExists'],
  [ErrorCode.Compacted, 'compacted'],
  [ErrorCode.FutureRevision, 'futureRevision'],
  [ErrorCode.NotLeader, 'unavailable'],
  [ErrorCode.LeaseExpiring, 'unavailable'],
  [ErrorCode.Restoring, 'restoring'],
  [ErrorCode.PermissionDenied, 'permissionDenied'],
]);

/**
 * Decodes a successful answer.
 *
 * @throws {BackendError} for a refusal, and `unavailable` for bytes that cannot be decoded.
 */
export function readAnswer(bytes: Uint8Array): coordinationpb.Answer {
  let answer: coordinationpb.Answer;
  try {
    answer = coordinationpb.Answer.decode(bytes);
  } catch (cause) {
    if (cause instanceof WireError) throw new BackendError('unavailable', 'the answer cannot be read', { cause });
    throw cause;
  }
  if (answer.error === undefined) return withOwnBytes(answer);
  const { code, message, revision } = answer.error;
  throw new BackendError(codes.get(code) ?? 'invalidArgument', message, revision > 0n ? { revision } : {});
}
