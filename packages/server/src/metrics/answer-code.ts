// Stores and the scheduler tell most failures inside an answer, which gRPC takes for a success.
import { type errorpb, firstKeyError, type KeyErrorFields, type kvrpcpb, type schedulerpb } from '@flotilla/protocol';
import { grpcStatus } from '@flotilla/rpc';

interface Answer extends KeyErrorFields {
  readonly regionError?: errorpb.Error | undefined;
  readonly header?: schedulerpb.ResponseHeader | undefined;
  /** A batch of reads has answers here, and other calls have other things. */
  readonly regions?: readonly Partial<kvrpcpb.RegionAnswers>[] | undefined;
}

/** The status code of gRPC that fits what an answer says. A condition that does not hold is a result, and no failure. */
export function codeOfAnswer(given: unknown): number {
  const answer = (given ?? {}) as Answer;
  if (answer.regionError !== undefined) return codeOfRefusal(answer.regionError);
  if (answer.header?.error?.type) return grpcStatus.FAILED_PRECONDITION;
  if (typeof answer.error === 'string' && answer.error !== '') return grpcStatus.UNKNOWN;
  const error = firstKeyError(answer) ?? firstOfBatch(answer);
  // To ask for a transaction that has left no record is no failure either.
  if (error === undefined || error.txnNotFound !== undefined) return grpcStatus.OK;
  return error.abort ? grpcStatus.FAILED_PRECONDITION : grpcStatus.ABORTED;
}

function firstOfBatch({ regions }: Answer): kvrpcpb.KeyError | undefined {
  if (!Array.isArray(regions)) return undefined;
  for (const { gets, scans } of regions) {
    for (const get of gets ?? []) if (get.error !== undefined) return get.error;
    for (const scan of scans ?? []) {
      const error = firstKeyError(scan);
      if (error !== undefined) return error;
    }
  }
  return undefined;
}

function codeOfRefusal(error: errorpb.Error): number {
  if (error.serverIsBusy?.claim !== undefined) return grpcStatus.ABORTED;
  if (error.serverIsBusy !== undefined) return grpcStatus.RESOURCE_EXHAUSTED;
  if (error.invalidRequest ?? error.raftEntryTooLarge) return grpcStatus.INVALID_ARGUMENT;
  if (error.dataDamaged !== undefined) return grpcStatus.DATA_LOSS;
  return error.outcomeUnknown === undefined ? grpcStatus.UNAVAILABLE : grpcStatus.UNKNOWN;
}
