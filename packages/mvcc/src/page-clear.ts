// One request of a `clear`. The leader finds a page of entries, and deletes them as it would single ones, with their rows, but in one step.
// It deletes only what has not changed since the request's version, so that a late copy of the request harms nothing. What it cannot decide
// alone is left to a transaction of the client.
import { errorpb, kvrpcpb } from '@flotilla/protocol';
import {
  collectionOfEntry,
  collectionPrefix,
  compareKeys,
  indexRowsPrefix,
  keyText,
  prefixEnd,
} from '@flotilla/region';
import {
  type Condition,
  clearingRule,
  currentWriterFlag,
  type Decision,
  decodeCondition,
  holdsKey,
  IndexRows,
  indexedEntry,
  matcherOf,
  RowWorkError,
  type Rule,
  valueMatcherOf,
} from '@flotilla/txn-format';
import { type EntryWrite, removalOf } from './entries/entry-step.ts';
import type { EntryWriter } from './entries/entry-writer.ts';
import type { SchemaVersions } from './indexes/schema-versions.ts';
import { maxKeyErrors } from './key-error.ts';
import { contextOf, type RegionSteps } from './region-steps.ts';
import type { SnapshotReads } from './snapshot-reads.ts';
import { resumeKeyOf } from './steps/scan.ts';

type Request = kvrpcpb.ClearEntriesRequest;
type Response = kvrpcpb.ClearEntriesResponse;

/** The parts of a store that a `clear` uses. */
export interface ClearParts {
  readonly steps: RegionSteps;
  readonly reads: SnapshotReads;
  readonly writer: EntryWriter;
  readonly schemas: SchemaVersions;
}

/** A deletion moves a short value to the history, and has its key in up to four records. With the rows, a step fits into a raft entry. */
const maxStepBytes = 2 * 1024 * 1024;
const replacedBytes = 1_200;
const copiesOfKey = 5;

const { create } = kvrpcpb.ClearEntriesResponse;
const noKey = new Uint8Array(0);
const leftToTransaction: Decision = { answer: { needsTransaction: true } };

/** Answers a `KvClearEntries`. */
export async function clearPage(request: Request, parts: ClearParts): Promise<Response> {
  const { endKey, indexGeneration: schemaVersion, named, startKey, startTs, version } = request;
  const entered = parts.steps.enter(request, { ranges: [request] }, 'write');
  if (entered.type === 'refused') return create({ regionError: entered.error });
  let condition: Condition | undefined;
  try {
    condition = request.condition && decodeCondition(request.condition);
  } catch (error) {
    if (!(error instanceof RowWorkError)) throw error;
    const invalidRequest = { field: 'condition', reason: error.message };
    return create({ regionError: errorpb.Error.create({ message: `condition: ${error.message}`, invalidRequest }) });
  }
  const { indexes, regionError } = schemaVersion ? await ownIndexes(request, schemaVersion, parts) : unindexed;
  if (regionError !== undefined) return create({ regionError });
  // Only a step finds what an earlier copy has deleted, while the region still held the rows.
  const leavesAll = indexes === undefined && request.isRepeated !== true;
  if (named !== undefined) {
    const keys = named.keys.filter((key) => holdsKey(entered.value, key) && compareKeys(key, startKey) >= 0);
    if (leavesAll) return create({ left: keys.map((key) => kvrpcpb.KvPair.create({ key })) });
    const rule = namedRule(request, indexes ?? [], condition, parts.steps);
    const writes = keys.map((key) => removalOf(key, rule(key), schemaVersion, startTs));
    return removeAll(request, writes, noKey, parts);
  }
  const limit = parts.steps.limits.clearedPerRequest;
  const keysOnly = condition === undefined && !leavesAll;
  const scan = { context: request.context, startKey, endKey, version, limit, keysOnly, mayStop: true };
  const scanned = await parts.reads.scan(kvrpcpb.ScanRequest.create(scan));
  const errors = scanned.pairs.filter(({ error }) => error !== undefined).flatMap(({ error }) => error ?? []);
  if (scanned.regionError !== undefined || errors.length > 0)
    return create({ regionError: scanned.regionError, errors: errors.slice(0, maxKeyErrors) });
  const matches = condition && matcherOf(condition);
  const found = matches === undefined ? scanned.pairs : scanned.pairs.filter(({ value }) => matches(value));
  const resumeKey = resumeKeyOf(scanned, limit);
  if (leavesAll) return create({ left: found, resumeKey });
  const rule = clearingRule(version);
  const writes = found.map(({ key }) => removalOf(key, rule, schemaVersion, startTs));
  return removeAll(request, writes, resumeKey, parts);
}

interface OwnIndexes {
  /** `undefined` unless the leader knows the indexes, and its region holds all their rows. */
  readonly indexes?: readonly IndexRows[] | undefined;
  readonly regionError?: errorpb.Error | undefined;
}

const unindexed: OwnIndexes = { indexes: [] };

/** The step checks the schema version again. */
async function ownIndexes(
  request: Request,
  schemaVersion: bigint,
  { schemas, steps }: ClearParts,
): Promise<OwnIndexes> {
  const collection = collectionOfEntry(request.startKey) ?? '';
  const prefix = keyText(collectionPrefix(collection));
  const regionError = await schemas.raise(contextOf(request), prefix, schemaVersion % currentWriterFlag);
  if (regionError !== undefined) return { regionError };
  const view = steps.storage.view(contextOf(request));
  if (view.type === 'refused') return { regionError: view.error };
  const holdsRows = steps.limits.rowBytesPerStep > 0 && holdsKey(view.value, prefixEnd(indexRowsPrefix(collection)));
  return { indexes: holdsRows ? schemas.indexesOf(prefix, view.value) : undefined };
}

/** A row may have outlasted its entry's expiry, and so name a later entry with other fields. An entry that has changed may still be in the range. */
function namedRule(
  { indexGeneration = 0n, named, version }: Request,
  indexes: readonly IndexRows[],
  condition: Condition | undefined,
  steps: RegionSteps,
): (key: Uint8Array) => Rule {
  const { rowsEnd, rowsStart } = named as kvrpcpb.IndexedKeys;
  const index = indexes.find(({ prefix }) => compareKeys(rowsStart.subarray(0, prefix.length), prefix) === 0);
  // The ranges of release 0.8 reach the rows of null fields, whose entries that release does not take for indexed.
  const isFormer = index?.isCurrent === true && indexGeneration < currentWriterFlag;
  const rows = isFormer ? new IndexRows(index.collection, index.index, false) : index;
  const matches = condition && valueMatcherOf(condition);
  const isWithin = ({ key }: { readonly key: Uint8Array }) =>
    compareKeys(key, rowsStart) >= 0 && compareKeys(key, rowsEnd) < 0;
  return (key) => (read) => {
    const stored = read();
    if (stored === undefined) return {};
    if (rows === undefined || stored.commit > version || steps.hasExpired(stored.value)) return leftToTransaction;
    const entry = indexedEntry({ key, value: stored.value });
    if (matches?.(entry.value) === false) return {};
    return rows.rowsOf(entry).some(isWithin) ? { write: 'delete' } : leftToTransaction;
  };
}

/** Takes as many steps as the rows need, while there is time. `resumeKey` holds once all writes are decided. */
async function removeAll(
  request: Request,
  writes: readonly EntryWrite[],
  resumeKey: Uint8Array,
  { steps, writer }: ClearParts,
): Promise<Response> {
  const { clock } = steps.runtime;
  const untilMs = clock.monotonicMs() + steps.limits.scanMs;
  const errors: kvrpcpb.KeyError[] = [];
  const left: kvrpcpb.KvPair[] = [];
  let count = 0;
  let done = 0;
  const stop = () => create({ count, errors, left, resumeKey: (writes[done - 1] as EntryWrite).key });
  while (done < writes.length) {
    if (done > 0 && (errors.length > 0 || clock.monotonicMs() >= untilMs)) return stop();
    const responses = await writer.removePage(request, nextStep(writes, done));
    for (const { commitTs, error, needsTransaction, regionError } of responses) {
      // The entries before a refusal are done. The next request meets it again.
      if (regionError !== undefined) return done > 0 ? stop() : create({ regionError });
      if (commitTs > 0n) count += 1;
      else if (needsTransaction === true) left.push(kvrpcpb.KvPair.create({ key: (writes[done] as EntryWrite).key }));
      else if (error !== undefined && errors.length < maxKeyErrors) errors.push(error);
      done += 1;
    }
  }
  if (count > 0) steps.hits.clearedPages += 1;
  return create({ count, errors, left, resumeKey });
}

function nextStep(writes: readonly EntryWrite[], from: number): readonly EntryWrite[] {
  let to = from;
  for (let bytes = 0; to < writes.length && bytes < maxStepBytes; to += 1)
    bytes += replacedBytes + copiesOfKey * (writes[to] as EntryWrite).key.length;
  return writes.slice(from, to);
}
