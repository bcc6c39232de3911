export { Connection, type FramePreference } from './connection.ts';
export {
  type CallOutcome,
  type ConnectionOptions,
  type GrpcChannel,
  type SingleCallOptions,
  type StatusError,
  wasNeverProcessed,
} from './grpc/grpc-channel.ts';
export { askByAnyWay, type Question } from './link/ask-by-any-way.ts';
export { LinkWatcher, type LinkWatcherOptions } from './link/link-watcher.ts';
export type { OpenProbe, Probe as LinkProbe } from './link/probe.ts';
