export { Connection, type FramePreference } from './connection.ts';
export {
  type CallOutcome,
  type ConnectionOptions,
  type GrpcChannel,
  type SingleCallOptions,
  type StatusError,
  wasNeverProcessed,
} from './grpc/grpc-channel.ts';
