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
export { type CalledMethod, type GrpcCallOptions, GrpcClient } from './grpc/grpc-client.ts';
export { Keepalive } from './grpc/keepalive.ts';
export { openGrpc } from './grpc/open-grpc.ts';
export { Redialled } from './redialled.ts';
