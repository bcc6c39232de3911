export { AnswerBudget, PacedCalls } from './answer-budget.ts';
export { createCallProtocol } from './frame/call-protocol.ts';
export { createFramedProtocol, type FramedProtocol } from './frame/framed-protocol.ts';
export { checkNamedCluster } from './grpc/cluster-header.ts';
export { FrameError, FrameReader, frameOf, prefixBytes } from './grpc/grpc-message.ts';
export {
  type CallContext,
  type CallObserver,
  decodeRequest,
  type GrpcService,
  type RequestStream,
  type ServiceMethod,
  type ServiceStream,
  type StreamServiceMethod,
  serveClientStream,
  serveMessages,
  serveServerStream,
  serveStream,
  serveUnary,
  serveUnimplemented,
  type UnaryHandler,
  type UnaryServiceMethod,
} from './grpc/grpc-service.ts';
export { GrpcSession, refuseUnknown, refuseUnreadable, type ServeCall } from './grpc/grpc-session.ts';
export { GrpcSessions } from './grpc/grpc-sessions.ts';
export { GrpcStream } from './grpc/grpc-stream.ts';
export { timeoutMsOf } from './grpc/grpc-timeout.ts';
export { UnreadableRequest, unknownEncoding } from './grpc/request-messages.ts';
export { serveBoundMethod, serveStreamMethod } from './grpc/serve-call.ts';
export { HeaderDecoder } from './http2/header-decoder.ts';
export { HeaderError } from './http2/hpack-reader.ts';
export { Http2Connection, mostStreams } from './http2/http2-connection.ts';
export { http2Error, http2Preface } from './http2/http2-frame.ts';
export type { Http2Stream } from './http2/http2-stream.ts';
export { carrierOf } from './http2/plain-requests.ts';
export { openListeningPort } from './port/listening-port.ts';
export { type UserCheck, userCheckOf } from './port/other-users.ts';
export { type PortProtocol, recognise } from './port/port-protocol.ts';
export { refuseHttp2 } from './port/refuse-http2.ts';
export { createRelayProtocol } from './port/relay-protocol.ts';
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
export type { BoundMethod, CallOrigin, UnaryCall } from './unary-method.ts';
