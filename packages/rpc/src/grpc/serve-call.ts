import { tokenHeader } from '@flotilla/security';
import type { Http2Stream } from '../http2/http2-stream.ts';
import { type CallStatus, RequestError, statusOf } from '../request-error.ts';
import type { BoundMethod } from '../unary-method.ts';
import { clusterIdHeader } from './cluster-name.ts';
import { frameOf } from './grpc-message.ts';
import type { ServiceStream, StreamServiceMethod } from './grpc-service.ts';
import type { GrpcSession } from './grpc-session.ts';
import { GrpcStream } from './grpc-stream.ts';

const gone = new RequestError('cancelled', 'the caller has gone');

/** Serves a single call over gRPC, by the method that also serves it over frames. */
export function serveBoundMethod(
  session: GrpcSession,
  stream: Http2Stream,
  method: BoundMethod,
  maxBytes: number,
): void {
  const { headers } = stream;
  const origin = {
    namedCluster: headers.get(clusterIdHeader),
    token: headers.get(tokenHeader),
    isGone: () => stream.isOver,
  };
  const send = (answer: Uint8Array): number => {
    stream.respond(frameOf(answer));
    return answer.length;
  };
  const fail = (status: CallStatus): number => {
    refuse(stream, status);
    return 0;
  };
  session.readRequest(stream, maxBytes, (request) => {
    session.run(stream, method.isPaced, () => method.answer(request, origin).then(send, fail));
  });
}

/** Serves a streaming call, unless `admit` throws a refusal. `admit` gets the caller's login token. */
export async function serveStreamMethod(
  session: GrpcSession,
  stream: Http2Stream,
  served: StreamServiceMethod,
  maxMessageBytes: number,
  admit: (call: ServiceStream, token: string | undefined) => void,
): Promise<void> {
  const { headers } = stream;
  // Requests may be large, so only one is read ahead.
  const messages = new GrpcStream(session, stream, served.method, { maxMessageBytes, longestQueue: 1, gone });
  const call = Object.assign(messages, { address: session.address ?? '', namedCluster: headers.get(clusterIdHeader) });
  try {
    admit(call, headers.get(tokenHeader));
    await served.serve(call);
    stream.finish();
  } catch (error) {
    refuse(stream, statusOf(error));
  }
}

function refuse(stream: Http2Stream, { code, details, trailers }: CallStatus): void {
  stream.finish({ code, message: details, trailers });
}
