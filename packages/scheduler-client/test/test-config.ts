import { defaultGrpcSchedulerClientConfig, type ResolvedClientConfig } from '../src/remote/grpc-client-config.ts';

/** Short pauses and a small queue. */
export const testGrpcSchedulerClientConfig: ResolvedClientConfig = Object.freeze({
  ...defaultGrpcSchedulerClientConfig,
  connectTimeoutMs: 5000,
  backoffInitialMs: 5,
  backoffMaxMs: 20,
  maxQueuedHeartbeats: 8,
});
