export {
  type CallFailure,
  type CallLimits,
  type CallOutcome,
  type OpenStream,
  type StatusError,
  type StreamEvents,
  statusError,
} from './call-outcome.ts';
export { type BatchStream, Connection, type ConnectionOptions } from './connection.ts';
export { firstAnswer } from './first-answer.ts';
export { emptyFrame, FrameReader, frameHeader, textFrame } from './frame/frame.ts';
export {
  type FramedCallOptions,
  FramedCalls,
  type FramedCallsOptions,
  type FramedOutcome,
} from './frame/framed-calls.ts';
export {
  type FramedConnection,
  type FramedConnectionEvents,
  type FramedConnectionOptions,
  openFramedConnection,
} from './frame/framed-connection.ts';
export { type CalledMethod, type GrpcCallOptions, GrpcClient } from './grpc/grpc-client.ts';
export { grpcStatus } from './grpc/grpc-status.ts';
export { Keepalive } from './grpc/keepalive.ts';
export { openGrpc } from './grpc/open-grpc.ts';
export { firstRequestMs, maxAnswerBytes, maxReceivedBytes } from './limits.ts';
export { descriptorBudget, type SparePlace } from './port/descriptor-budget.ts';
export { createHttp1Server } from './port/http1-server.ts';
export { formatListenAddress, type ListenAddress, parseListenAddress } from './port/listen-address.ts';
export { ServerError, type ServerErrorCode } from './port/server-error.ts';
export { Redialled } from './redialled.ts';
export { type CallStatus, isInternal, RequestError, type RequestErrorCode, statusOf } from './request-error.ts';
