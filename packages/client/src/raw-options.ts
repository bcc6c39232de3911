import type { KnownOptions } from '@flotilla/runtime';
import type { CallOptions } from './call-deadline.ts';
import { optionCheck } from './option-check.ts';
import type { ScanOptions } from './raw-scan.ts';
import type { ScanRange } from './scan-range.ts';

/** The options of a raw call. */
export interface RawCallOptions extends CallOptions {
  /** `default` unless given. */
  readonly columnFamily?: string | undefined;
}

/** The options of a batch. */
export interface BatchOptions extends RawCallOptions {
  /** Calls under way at once; unless given, `batchConcurrency` of the configuration, or `writeBatchConcurrency` for writes. */
  readonly concurrency?: number | undefined;
  /** Whether pairs are records of a backup, with keys as the cluster has them: those of transactions can be written so. */
  readonly areRecords?: boolean | undefined;
  /** Hears how many items have succeeded, after each. */
  readonly onProgress?: ((succeeded: number) => void) | undefined;
}

const call = { signal: true, timeoutMs: true } as const;
const raw = { ...call, columnFamily: true } as const;
const batch = { ...raw, concurrency: true, areRecords: true, onProgress: true } as const;

const useCollection = 'Raw keys have no expiry and no versions; the keys of db.collection(name) have both.';
const ofCollections = { ttlMs: useCollection, expiresAt: useCollection, ifVersion: useCollection };

/** The names of `ScanRange`. */
export const scanBounds: KnownOptions<ScanRange> = { start: true, end: true, limit: true, reverse: true };

/** The checks of the options of a raw client's calls. */
export const checkOptionsOf = {
  get: optionCheck<RawCallOptions>('get', raw),
  put: optionCheck<RawCallOptions>('put', raw, { forNames: ofCollections }),
  delete: optionCheck<RawCallOptions>('delete', raw, { forNames: ofCollections }),
  scan: optionCheck<ScanOptions>('scan', { ...raw, keysOnly: true, forDelete: true }),
  getMany: optionCheck<BatchOptions>('getMany', batch),
  putMany: optionCheck<BatchOptions>('putMany', batch),
  deleteMany: optionCheck<BatchOptions>('deleteMany', batch),
  storeReports: optionCheck<CallOptions>('storeReports', call),
  regionHash: optionCheck<CallOptions>('regionHash', call),
  takeCut: optionCheck<CallOptions>('takeCut', call),
};
