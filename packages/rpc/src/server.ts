export { AnswerBudget, PacedCalls } from './answer-budget.ts';
export { createCallProtocol } from './frame/call-protocol.ts';
export { createFramedProtocol, type FramedProtocol } from './frame/framed-protocol.ts';
export { checkCluster, clusterHeaders, requireCluster } from './grpc/cluster-header.ts';
export { routeGrpcLogs } from './grpc/grpc-logging.ts';
export { FrameError, FrameReader, frameOf, prefixBytes } from './grpc/grpc-message.ts';
export {
  answerOf,
  type CallContext,
  type CallObserver,
  decodeRequest,
  type GrpcService,
  type RequestStream,
  serveClientStream,
  serveUnary,
  serveUnimplemented,
  type UnaryHandler,
  unaryHandlerOf,
  undecoded,
} from './grpc/grpc-service.ts';
export { GrpcSession, refuseUnknown, refuseUnreadable, type ServeCall } from './grpc/grpc-session.ts';
export { GrpcSessions } from './grpc/grpc-sessions.ts';
export { timeoutMsOf } from './grpc/grpc-timeout.ts';
export { failureFor, headersOf, serveByHandler } from './grpc/handler-call.ts';
export { handlerOverFrames } from './grpc/handler-over-frames.ts';
export { cutShort, RequestMessages, UnreadableRequest, unknownEncoding } from './grpc/request-messages.ts';
export { serveBoundMethod } from './grpc/serve-bound-method.ts';
export { HeaderDecoder } from './http2/header-decoder.ts';
export { HeaderError } from './http2/hpack-reader.ts';
export { decodeHuffman } from './http2/hpack-text.ts';
export { Http2Connection, mostStreams } from './http2/http2-connection.ts';
export { http2Error, http2Preface } from './http2/http2-frame.ts';
export { Http2Openings } from './http2/http2-opening.ts';
export type { Http2Stream } from './http2/http2-stream.ts';
export { carrierOf } from './http2/plain-requests.ts';
export { openListeningPort } from './port/listening-port.ts';
export { otherUserRefusal, screenUser } from './port/other-users.ts';
export { type PortProtocol, recognise } from './port/port-protocol.ts';
export { refuseHttp2 } from './port/refuse-http2.ts';
export { createRelayProtocol } from './port/relay-protocol.ts';
export { GrpcConnection } from './released/grpc-connection.ts';
export { RecentCallers, recentCallersOf } from './released/recent-callers.ts';
export {
  type Call,
  type CallStream,
  type PulledResponse,
  type ServedMethod,
  type StreamMethod,
  streamed,
  type UnaryMethod,
  unary,
} from './served-method.ts';
export type { BoundMethod, CallOrigin, UnaryAnswer, UnaryFailure } from './unary-method.ts';
