import { defaultServerConfig, defaultTransportConfig, type ServerConfig, type TransportConfig } from '../src/config.ts';

/** Limits small enough to be crossed quickly. */
export const testServerConfig: ServerConfig = Object.freeze({
  ...defaultServerConfig,
  maxKeyBytes: 64,
  maxValueBytes: 4_096,
  maxRequestBytes: 8_192,
  maxBatchWrites: 16,
  maxScanPairs: 100,
  maxScanBytes: 8_192,
  maxMessageBytes: 65_536,
  shutdownTimeoutMs: 1_000,
  snapshotIdleTimeoutMs: 1_000,
});

/** Short pauses and small queues. */
export const testTransportConfig: TransportConfig = Object.freeze({
  ...defaultTransportConfig,
  maxQueuedMessages: 16,
  maxQueuedBytes: 65_536,
  reconnectInitialMs: 5,
  reconnectMaxMs: 20,
  snapshotChunkBytes: 1_024,
  snapshotTimeoutMs: 10_000,
});
