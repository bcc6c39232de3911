// One request of a `clear`. The leader finds a page of entries, and deletes them as it would single ones, with their rows, but in one step.
// It deletes only what has not changed since the request's version, so that a late copy of the request harms nothing. What it cannot decide
// alone is left to a transaction of the client.
import { errorpb, kvrpcpb, resumeKeyOf } from '@flotilla/protocol';
import {
  collectionOfEntry,
  collectionPrefix,
  compareKeys,
  indexRowsPrefix,
  keyText,
  prefixEnd,
} from '@flotilla/region';
import { TimeSlice } from '@flotilla/runtime';
import {
  type Condition,
  decodeCondition,
  holdsKey,
  type IndexRows,
  indexedEntry,
  matcherOf,
  maxTimestamp,
  type Row,
  RowWorkError,
  unmarkedVersion,
} from '@flotilla/txn-format';
import { bytesOfRemoval } from './committer/step-rows.ts';
import { type Page, type PageEntry, removeEntries, rowBytesPerPage } from './entries/page-step.ts';
import type { SchemaVersions } from './indexes/schema-versions.ts';
import { maxKeyErrors } from './key-error.ts';
import type { PageHeads } from './memory/page-heads.ts';
import { PacedCondition } from './pushdown/paced-condition.ts';
import type { SnapshotReads } from './reads/snapshot-reads.ts';
import { type Scanner, scanHere } from './reads/view-scan.ts';
import { versionInHead } from './records/head-record.ts';
import { contextOf, type RegionSteps } from './region-steps.ts';
import { distinctKeys } from './request-scope.ts';
import { type Selection, scanRegion } from './steps/scan.ts';

type Request = kvrpcpb.ClearEntriesRequest;
type Response = kvrpcpb.ClearEntriesResponse;

/** The parts of a store that a `clear` uses. */
export interface ClearParts {
  readonly steps: RegionSteps;
  readonly reads: SnapshotReads;
  readonly schemas: SchemaVersions;
}

/** A deletion moves a short value to the history, and has its key in up to four records. With the rows, a step fits into a raft entry. */
const maxStepBytes = 2 * 1024 * 1024;
const replacedBytes = 1_200;
const copiesOfKey = 5;

const { create } = kvrpcpb.ClearEntriesResponse;
const noKey = new Uint8Array(0);

/** Answers a `KvClearEntries`. */
export async function clearPage(request: Request, parts: ClearParts): Promise<Response> {
  const { endKey, indexGeneration: schemaVersion, named, startKey, version } = request;
  const { reads, steps } = parts;
  const entered = steps.enter(request, { ranges: [request] }, 'write');
  if (entered.type === 'refused') return create({ regionError: entered.error });
  let condition: Condition | undefined;
  try {
    condition = request.condition && decodeCondition(request.condition);
  } catch (error) {
    return refusalFor(error, 'condition: ');
  }
  const { indexes, regionError } = schemaVersion ? await ownIndexes(request, schemaVersion, parts) : unindexed;
  if (regionError !== undefined) return create({ regionError });
  // Only a step finds what an earlier copy has deleted, while the region still held the rows.
  const leavesAll = indexes === undefined && request.isRepeated !== true;
  using heads = steps.readHeads(contextOf(request));
  if (named !== undefined) {
    const keys = named.keys.filter((key) => holdsKey(entered.value, key) && compareKeys(key, startKey) >= 0);
    if (leavesAll) return create({ left: keys.map((key) => kvrpcpb.KvPair.create({ key })) });
    const entries = distinctKeys(keys).map((key) => entryOf(key));
    await heads.lookUp(entries);
    const judge = namedJudge(
      request,
      indexes ?? [],
      condition && (await verdictsOf(condition, request, entries, steps)),
      steps,
    );
    return await removeAll(steps, { request, heads, indexes, judge }, entries, noKey);
  }
  const limit = steps.limits.clearedPerRequest;
  const keysOnly = condition === undefined && !leavesAll;
  const scan = { context: request.context, startKey, endKey, version, limit, keysOnly, mayStop: true };
  const entries: PageEntry[] = [];
  let refused: RowWorkError | undefined;
  const scanner: Scanner = (one) => {
    const selection = selectionOf(
      condition,
      leavesAll ? undefined : heads,
      entries,
      steps,
      (error) => (refused ??= error),
    );
    return scanHere(one, (snapshot, asked, help) => scanRegion(snapshot, asked, { ...help, selection }));
  };
  const scanned = await reads.scanBy(kvrpcpb.ScanRequest.create(scan), scanner);
  const errors = scanned.pairs.flatMap(({ error }) => error ?? []);
  if (scanned.regionError !== undefined || errors.length > 0)
    return create({ regionError: scanned.regionError, errors: errors.slice(0, maxKeyErrors) });
  if (refused !== undefined) return refusalFor(refused);
  const resumeKey = resumeKeyOf(scanned);
  if (leavesAll) return create({ left: scanned.pairs, resumeKey });
  const judge: Page['judge'] = (_, put) => (put.at <= version ? 'delete' : 'keep');
  return await removeAll(steps, { request, heads, indexes, judge }, entries, resumeKey);
}

/** The answer to a condition that is malformed, or cannot judge an entry. Any other error is thrown again. */
function refusalFor(error: unknown, place = ''): Response {
  if (!(error instanceof RowWorkError)) throw error;
  const invalidRequest = { field: 'condition', reason: error.message };
  return create({ regionError: errorpb.Error.create({ message: place + error.message, invalidRequest }) });
}

/** The test of a stored value, for which `prepare` comes first. It returns `undefined` for a value that the condition refuses, since a scan may not throw. */
function pacedTestOf(
  condition: Condition,
  { limits, runtime }: RegionSteps,
  onRefusal?: (error: RowWorkError) => void,
) {
  const paced = new PacedCondition(condition, new TimeSlice(runtime, limits.cachedSliceMs));
  const atOnce = matcherOf(condition);
  const matches = (value: Uint8Array): boolean | undefined => {
    try {
      return paced.verdict() ?? atOnce(value);
    } catch (error) {
      if (!(error instanceof RowWorkError)) throw error;
      onRefusal?.(error);
      return undefined;
    }
  };
  return { matches, prepare: (key: Uint8Array, value: Uint8Array) => paced.prepare(key, value) };
}

function entryOf(key: Uint8Array): PageEntry {
  return { key, name: keyText(key), known: undefined };
}

/** Has a scan take the entries that meet the condition, and makes them the page's `entries`, whose heads it has passed. */
function selectionOf(
  condition: Condition | undefined,
  heads: PageHeads | undefined,
  entries: PageEntry[],
  steps: RegionSteps,
  onRefusal: (error: RowWorkError) => void,
): Selection {
  const test = condition && pacedTestOf(condition, steps, onRefusal);
  let head: Uint8Array | undefined;
  entries.length = 0;
  return {
    needsValues: test !== undefined,
    notePassed(found) {
      head = found.head;
    },
    prepare: (key, value) => test?.prepare(key, value),
    takes(key, value) {
      if (test?.matches(value) === false) return false;
      if (heads === undefined) return true;
      const entry = entryOf(key);
      entries.push(entry);
      if (head !== undefined) heads.add(entry.name, head);
      return true;
    },
  };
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
  const regionError = await schemas.raise(contextOf(request), prefix, unmarkedVersion(schemaVersion));
  if (regionError !== undefined) return { regionError };
  const view = steps.storage.view(contextOf(request));
  if (view.type === 'refused') return { regionError: view.error };
  const holdsRows = steps.limits.rowBytesPerStep > 0 && holdsKey(view.value, prefixEnd(indexRowsPrefix(collection)));
  return { indexes: holdsRows ? schemas.indexesOf(prefix, view.value) : undefined };
}

/** A row may have outlasted its entry's expiry, and so name a later entry with other fields. An entry that has changed may still be in the range. */
function namedJudge(
  { named, version }: Request,
  indexes: readonly IndexRows[],
  verdicts: Verdicts | undefined,
  steps: RegionSteps,
): Page['judge'] {
  const { rowsEnd, rowsStart } = named as kvrpcpb.IndexedKeys;
  const rows = indexes.find(({ prefix }) => compareKeys(rowsStart.subarray(0, prefix.length), prefix) === 0);
  const isWithin = ({ key }: { readonly key: Uint8Array }) =>
    compareKeys(key, rowsStart) >= 0 && compareKeys(key, rowsEnd) < 0;
  return (records, put) => {
    const value = records.valueOf(put.write);
    if (rows === undefined || put.at > version || steps.hasExpired(value)) return 'transaction';
    const meets = verdicts === undefined || verdicts.get(`${put.at} ${records.name}`);
    if (meets === false) return 'keep';
    const isFound = meets === true && rows.rowsOf(indexedEntry({ key: records.key, value })).some(isWithin);
    return isFound ? 'delete' : 'transaction';
  };
}

/** Whether versions of entries meet a condition, by their commit and their key's `keyText`. One that could not be read or judged has no verdict. */
type Verdicts = ReadonlyMap<string, boolean | undefined>;

/** Judges the entries before their step, since a step cannot let other work run. */
async function verdictsOf(
  condition: Condition,
  request: Request,
  entries: readonly PageEntry[],
  steps: RegionSteps,
): Promise<Verdicts> {
  const { prepare, matches } = pacedTestOf(condition, steps);
  const verdicts = new Map<string, boolean | undefined>();
  for (const { key, name } of entries) {
    const view = steps.storage.view(contextOf(request));
    if (view.type === 'refused') break;
    const records = steps.scopeOf(view.value).records(key, name);
    const put = records.newestDataUpTo(maxTimestamp);
    if (put?.write.kind !== 'put') continue;
    const value = records.valueOf(put.write);
    await prepare(key, value);
    verdicts.set(`${put.at} ${name}`, matches(value));
  }
  return verdicts;
}

/** Takes as many steps as the rows need, while there is time. `resumeKey` holds once all entries are decided. */
async function removeAll(
  steps: RegionSteps,
  page: Page,
  entries: readonly PageEntry[],
  resumeKey: Uint8Array,
): Promise<Response> {
  const { clock } = steps.runtime;
  const untilMs = clock.monotonicMs() + steps.limits.scanMs;
  const errors: kvrpcpb.KeyError[] = [];
  const left: kvrpcpb.KvPair[] = [];
  let count = 0;
  let done = 0;
  const stop = () => create({ count, errors, left, resumeKey: (entries[done - 1] as PageEntry).key });
  while (done < entries.length) {
    if (done > 0 && (errors.length > 0 || clock.monotonicMs() >= untilMs)) return stop();
    const outcome = await removeEntries(steps, page, await nextStep(steps, page, entries, done));
    count += outcome.count;
    done += outcome.done;
    for (const key of outcome.left) left.push(kvrpcpb.KvPair.create({ key }));
    errors.push(...outcome.errors.slice(0, maxKeyErrors));
    // The entries before a refusal are done. The next request meets it again.
    if (outcome.refusal !== undefined) return done > 0 ? stop() : create({ regionError: outcome.refusal });
  }
  if (count > 0) steps.hits.clearedPages += 1;
  return create({ count, errors, left, resumeKey });
}

/** Chooses the entries of a step, works out their rows, and reads the heads of those. */
async function nextStep(steps: RegionSteps, page: Page, entries: readonly PageEntry[], from: number) {
  const rowsToRead: Row[] = [];
  let to = from;
  for (let bytes = 0, rowBytes = 0; to < entries.length && bytes < maxStepBytes; to += 1) {
    const entry = entries[to] as PageEntry;
    entry.known ??= rowsInHead(page, entry);
    bytes += replacedBytes + copiesOfKey * entry.key.length;
    if (entry.known === undefined) continue;
    rowBytes += bytesOfRemoval(entry.known.valueBytes, entry.known.rows);
    if (to > from && rowBytes > rowBytesPerPage(steps)) break;
    for (const rows of entry.known.rows) for (const row of rows) rowsToRead.push(row);
  }
  await page.heads.lookUp(rowsToRead);
  return entries.slice(from, to);
}

/** The step itself reads a long value, and works its rows out. */
function rowsInHead({ heads, indexes }: Page, { key, name }: PageEntry): PageEntry['known'] {
  const head = indexes?.length ? heads.get(name) : undefined;
  const version = head && versionInHead(head);
  const value = version?.write.value;
  if (indexes === undefined || version === undefined || value === undefined) return undefined;
  const entry = indexedEntry({ key, value });
  return { commit: version.at, valueBytes: value.length, rows: indexes.map((rows) => rows.rowsOf(entry)) };
}
