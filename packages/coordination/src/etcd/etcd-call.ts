import { etcdserverpb, type MethodDefinition } from '@flotilla/protocol';
import { withOwnBytes } from '@flotilla/runtime';
import { type Client, type ClientDuplexStream, Metadata, status } from '@grpc/grpc-js';
import { encodeRequest } from '../backend/wire-message.ts';

/** A call that is under way. */
export interface PendingCall<Response> {
  readonly response: Promise<Response>;
  cancel(): void;
}

/** How a call may be sent. */
export interface CallTraits {
  /** Whether the call is idempotent. */
  readonly repeatable: boolean;
  /** Whether a member without a leader may answer. */
  readonly leaderless?: boolean | undefined;
}

/** One call of a server. */
export interface EtcdCall<Response> extends CallTraits {
  start(client: Client, metadata: Metadata): PendingCall<Response>;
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
  const start = (client: Client, metadata: Metadata): PendingCall<Response> => {
    let cancel = (): void => undefined;
    const response = new Promise<Response>((resolve, reject) => {
      const answered = (error: unknown, answer?: Response) => (answer === undefined ? reject(error) : resolve(answer));
      const call = client.makeUnaryRequest(method.path, () => bytes, decoderOf(method), request, metadata, answered);
      cancel = () => call.cancel();
    });
    return { response, cancel };
  };
  return { ...traits, start };
}

/** A lease renewal on its own stream, so that no stream outlives the call and no answer reaches another caller. */
export function keepAliveCall(leaseId: bigint): EtcdCall<etcdserverpb.LeaseKeepAliveResponse> {
  const method = etcdserverpb.Lease.leaseKeepAlive;
  const bytes = encodeRequest(() => method.requestSerialize({ ID: leaseId }));
  return {
    repeatable: true,
    start: (client, metadata) => {
      const stream = client.makeBidiStreamRequest(method.path, () => bytes, method.responseDeserialize, metadata);
      const response = new Promise<etcdserverpb.LeaseKeepAliveResponse>((resolve, reject) => {
        stream.on('data', (answer) => {
          resolve(answer);
          stream.cancel();
        });
        stream.on('error', reject);
        stream.on('end', () => reject({ code: status.UNAVAILABLE, details: 'the stream ended without an answer' }));
      });
      stream.write(bytes);
      return { response, cancel: () => stream.cancel() };
    },
  };
}

/** The stream of a watch. */
export type WatchCall = ClientDuplexStream<etcdserverpb.WatchRequest, etcdserverpb.WatchResponse>;

/** Opens the stream of a watch. */
export function watchCall(client: Client, metadata: Metadata): WatchCall {
  const method = etcdserverpb.Watch.watch;
  return client.makeBidiStreamRequest(method.path, method.requestSerialize, decoderOf(method), metadata);
}

/** Keys and values are copied out, so that one which the caller keeps does not keep the memory of the whole message. */
function decoderOf<Response>(method: { responseDeserialize(bytes: Buffer): Response }): (bytes: Buffer) => Response {
  return (bytes) => withOwnBytes(method.responseDeserialize(bytes));
}

/** The metadata of every call; they make a member without a leader refuse the call at once instead of letting it run out of time. */
export function callMetadata(token: string | undefined, leaderless = false): Metadata {
  const metadata = new Metadata();
  if (!leaderless) metadata.set('hasleader', 'true');
  if (token !== undefined) metadata.set('token', token);
  return metadata;
}
