import type { IncomingHttpHeaders } from 'node:http2';
import { type CallFailure, statusError } from '../call-outcome.ts';
import type { ClientStream } from '../http2/http2-client.ts';
import { grpcStatus } from './grpc-status.ts';

/** What an answer without a status of gRPC means. Source: gRPC's `doc/http-grpc-status-mapping.md`. */
const statusOfHttp: Readonly<Record<string, number>> = {
  400: grpcStatus.INTERNAL,
  401: grpcStatus.UNAUTHENTICATED,
  403: grpcStatus.PERMISSION_DENIED,
  404: grpcStatus.UNIMPLEMENTED,
  429: grpcStatus.UNAVAILABLE,
  502: grpcStatus.UNAVAILABLE,
  503: grpcStatus.UNAVAILABLE,
  504: grpcStatus.UNAVAILABLE,
};

/** How the call on a closed stream has failed; `undefined` if it has not. `lostBy` is the error of its connection, if there was one. */
export function failureOf(
  stream: ClientStream,
  isWithinMessage: boolean,
  lostBy: Error | undefined,
): CallFailure | undefined {
  const { hasPeerEnded, headers, resetCode, trailers, unbegunBecause } = stream;
  const unavailable = (details: string) =>
    Object.assign(statusError(grpcStatus.UNAVAILABLE, details), { cause: lostBy });
  if (unbegunBecause !== undefined && headers === undefined)
    return { type: 'notSent', cause: unavailable(unbegunBecause) };
  const status = String(trailers?.['grpc-status'] ?? '');
  // A reset that follows a failure's trailers at once may keep the rest of the answer from being read.
  if (!hasPeerEnded && (status === '' || status === '0')) {
    const how = resetCode === undefined ? 'the connection was lost' : `the stream was reset with code ${resetCode}`;
    return { type: 'broken', cause: unavailable(lostBy === undefined ? how : `${how}: ${lostBy.message}`) };
  }
  if (trailers === undefined || !/^\d{1,2}$/.test(status)) {
    const httpStatus = String(headers?.[':status'] ?? 'none');
    const details = `the answer has no status of gRPC, and the HTTP status ${httpStatus}`;
    const cause = statusError(statusOfHttp[httpStatus] ?? grpcStatus.UNKNOWN, details);
    return { type: cause.code === grpcStatus.UNKNOWN ? 'broken' : 'refused', cause };
  }
  const code = Number(status);
  if (code === grpcStatus.OK)
    return isWithinMessage ? { type: 'broken', cause: new Error('the answer ends within a message') } : undefined;
  const cause = statusError(
    code,
    messageOf(trailers),
    Object.fromEntries(Object.entries(trailers).map(([name, value]) => [name, String(value)])),
  );
  const isGivenUp = code === grpcStatus.CANCELLED || code === grpcStatus.DEADLINE_EXCEEDED;
  return isGivenUp ? { type: 'broken', cause } : { type: 'refused', cause };
}

/** A message that is not encoded as it should be stays as it is. */
function messageOf(trailers: IncomingHttpHeaders): string {
  const encoded = String(trailers['grpc-message'] ?? '');
  const bytes = encoded.replace(/%([0-9a-f]{2})/gi, (_, digits) => String.fromCharCode(Number.parseInt(digits, 16)));
  return Buffer.from(bytes, 'latin1').toString();
}
