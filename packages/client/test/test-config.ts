import { defaultRawClientConfig, type RawClientConfig } from '../src/config.ts';

/** Short pauses and small pages; keys as they are. */
export const testRawClientConfig: RawClientConfig = Object.freeze({
  ...defaultRawClientConfig,
  requestTimeoutMs: 5_000,
  attemptTimeoutMs: 100,
  connectTimeoutMs: 500,
  retryInitialMs: 1,
  retryMaxMs: 10,
  scanPagePairs: 4,
  regionsPerLookup: 2,
  batchConcurrency: 4,
  writeBatchConcurrency: 4,
  maxBatchWrites: 4,
  keyPrefix: '',
});
