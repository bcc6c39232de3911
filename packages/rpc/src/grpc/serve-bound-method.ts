import { tokenHeader } from '@flotilla/security';
import type { Http2Stream } from '../http2/http2-stream.ts';
import type { BoundMethod, UnaryFailure } from '../unary-method.ts';
import { clusterIdHeader } from './cluster-name.ts';
import { frameOf } from './grpc-message.ts';
import type { GrpcSession } from './grpc-session.ts';
import { endOfFailure } from './handler-call.ts';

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
  const refuse = (failure: UnaryFailure): number => {
    stream.finish(endOfFailure(failure));
    return 0;
  };
  session.readRequest(stream, maxBytes, (request) => {
    session.run(stream, method.isPaced, () => method.answer(request, origin).then(send, refuse));
  });
}
