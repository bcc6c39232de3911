export { prefixBytes } from './grpc/grpc-message.ts';
export { GrpcSession, refuseUnknown, refuseUnreadable, type ServeCall } from './grpc/grpc-session.ts';
export { GrpcSessions } from './grpc/grpc-sessions.ts';
export { failureFor, headersOf, serveByHandler } from './grpc/handler-call.ts';
export { cutShort, RequestMessages, UnreadableRequest, unknownEncoding } from './grpc/request-messages.ts';
export { serveBoundMethod } from './grpc/serve-bound-method.ts';
export { mostStreams } from './http2/http2-connection.ts';
export { otherUserRefusal, screenUser } from './port/other-users.ts';
export { refuseHttp2 } from './port/refuse-http2.ts';
