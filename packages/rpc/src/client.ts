export { Connection, type FramePreference } from './connection.ts';
export {
  type CallOutcome,
  type ConnectionOptions,
  type GrpcChannel,
  type SingleCallOptions,
  type StatusError,
  wasNeverProcessed,
} from './grpc/grpc-channel.ts';
export { LinkWatcher, type LinkWatcherOptions } from './link/link-watcher.ts';
export type { OpenProbe, Probe as LinkProbe } from './link/probe.ts';
