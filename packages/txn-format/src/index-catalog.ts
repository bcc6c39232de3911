// The two records in which a collection keeps its indexes, both JSON. The catalog lists the indexes. The job exists while there is
// work left on them, and tells how far that work has come. Whoever changes the catalog writes the job too, so that all steps conflict.
import type { errorpb } from '@flotilla/protocol';
import { contentOf, storedValue } from './entry-value.ts';

/** An index as it is stored. */
export interface StoredIndex {
  /** The generation that has added the index. Its rows begin with this, so that they never mix with those of an earlier namesake. */
  readonly id: string;
  readonly name: string;
  /** Paths with dots. */
  readonly on: readonly string[];
  readonly unique: boolean;
  readonly isReady: boolean;
  /** The kind of keys with which the collection was opened, by which messages show them. */
  readonly keys: 'text' | 'bytes' | 'tuple';
}

/** Why a build has ended without its index, for a caller who has waited while another did the work. */
export interface BuildFailure {
  readonly id: string;
  readonly message: string;
  /** The stored keys, in base64, of two entries that a unique index cannot both have. */
  readonly keys?: readonly [string, string] | undefined;
}

/** The indexes of a collection. */
export interface IndexCatalog {
  /** The start timestamp, in decimal, of the transaction that last added or removed an index. So it also grows across a restore. */
  readonly generation: string;
  readonly indexes: readonly StoredIndex[];
  /** The ids of removed indexes that still have rows. */
  readonly dropped: readonly string[];
  /** The latest failures. */
  readonly failures: readonly BuildFailure[];
}

/** How far the work on a collection's indexes has come. */
export interface IndexJob {
  /** Who has done the last step, and is expected to do the next; 0 for anybody. */
  readonly runner: number;
  /** The generation that all regions of the collection demand. */
  readonly fenced: string;
  /** The index that is being filled, with the stored key in base64 and the number of the last entry that was read for it. */
  readonly filling?: { readonly id: string; readonly after: string; readonly entries: number } | undefined;
}

/** The catalog of a collection that never had an index. */
export const emptyCatalog: IndexCatalog = { generation: '0', indexes: [], dropped: [], failures: [] };

/** A catalog or a job as it is stored. */
export function encodeRecord(record: IndexCatalog | IndexJob): Uint8Array {
  return storedValue(JSON.stringify(record), undefined);
}

/** Anybody who may write the collection can store anything here, and a store must not fail on it. What is no catalog lists no index. */
export function decodeCatalog(value: Uint8Array | undefined): IndexCatalog {
  const { dropped, failures, generation, indexes } = parsed<IndexCatalog>(value);
  if (!isGeneration(generation) || !Array.isArray(indexes) || !Array.isArray(dropped)) return emptyCatalog;
  const isWhole = indexes.every(isIndex) && dropped.every(isGeneration) && Array.isArray(failures);
  return isWhole ? { generation, indexes, dropped, failures } : emptyCatalog;
}

/** The job in a stored value. */
export function decodeJob(value: Uint8Array): IndexJob {
  const { fenced = '0', filling, runner = 0 } = parsed<IndexJob>(value);
  return { fenced, filling, runner };
}

/** The field that a store's `invalidRequest` names when a write keeps other indexes than its collection has. */
export const mismatchField = 'index_generation';

/** The refusal of such a write. Clients of earlier versions give up at once, and show its message. */
export function indexMismatch(collection: string): Pick<errorpb.Error, 'invalidRequest' | 'message'> {
  const message = `collection ${JSON.stringify(collection)} has indexes, which this version of the client cannot keep; upgrade the client`;
  return { message, invalidRequest: { field: mismatchField, reason: collection } };
}

function parsed<Fields>(value: Uint8Array | undefined): Partial<Fields> {
  try {
    return (value && JSON.parse(Buffer.from(contentOf(value)).toString())) ?? {};
  } catch {
    return {};
  }
}

function isGeneration(text: unknown): text is string {
  return typeof text === 'string' && /^\d{1,19}$/.test(text);
}

function isIndex(index: StoredIndex | null): boolean {
  return isGeneration(index?.id) && Array.isArray(index.on) && index.on.every((path) => typeof path === 'string');
}
