import { etcdserverpb, type MethodDefinition } from '@flotilla/protocol';
import {
  type CallOutcome,
  firstAnswer,
  type GrpcCallOptions,
  type GrpcClient,
  type OpenStream,
  type StreamEvents,
} from '@flotilla/rpc';
import { withOwnBytes } from '@flotilla/runtime';
import { encodeRequest } from '../backend/wire-message.ts';

/** How a call may be sent. */
export interface CallTraits {
  /** Whether the call is idempotent. */
  readonly repeatable: boolean;
  /** Whether a member without a leader may answer. */
  readonly leaderless?: boolean | undefined;
}

/** One call of a server. */
export interface EtcdCall<Response> extends CallTraits {
  /** Never rejects. */
  start(client: GrpcClient, options: GrpcCallOptions): Promise<CallOutcome<Response>>;
}

/**
 * A call of one request and one answer. The request is encoded at once: it may wait for a connection, or be sent again, after the caller
 * has reused its buffers.
 */
export function unaryCall<Request, Response>(
  method: MethodDefinition<Request, Response>,
  request: Request,
  traits: CallTraits,
): EtcdCall<Response> {
  const bytes = encodeRequest(() => method.requestSerialize(request));
  const encoded = { ...withCopies(method), requestSerialize: () => bytes };
  return { ...traits, start: (client, options) => client.call(encoded, request, options) };
}

/** A lease renewal on its own stream, so that no stream outlives the call and no answer reaches another caller. */
export function keepAliveCall(leaseId: bigint): EtcdCall<etcdserverpb.LeaseKeepAliveResponse> {
  const method = etcdserverpb.Lease.leaseKeepAlive;
  const bytes = encodeRequest(() => method.requestSerialize({ ID: leaseId }));
  const encoded = { ...method, requestSerialize: () => bytes };
  return {
    repeatable: true,
    start: (client, options) => firstAnswer((events) => client.open(encoded, events, options), bytes),
  };
}

/** Opens a stream for watches. @throws if the connection takes no more calls. */
export function openWatchCall(
  client: GrpcClient,
  headers: GrpcCallOptions['headers'],
  events: StreamEvents<etcdserverpb.WatchResponse>,
): OpenStream<etcdserverpb.WatchRequest> {
  return client.open(withCopies(etcdserverpb.Watch.watch), events, { headers });
}

/** Keys and values are copied out, so that one which the caller keeps does not keep the memory of the whole message. */
function withCopies<Request, Response>(
  method: MethodDefinition<Request, Response>,
): MethodDefinition<Request, Response> {
  return { ...method, responseDeserialize: (bytes) => withOwnBytes(method.responseDeserialize(bytes)) };
}

/** The headers of every call; they make a member without a leader refuse the call at once instead of letting it run out of time. */
export function callHeaders(token: string | undefined, leaderless = false): Readonly<Record<string, string>> {
  return { ...(leaderless ? {} : { hasleader: 'true' }), ...(token === undefined ? {} : { token }) };
}
