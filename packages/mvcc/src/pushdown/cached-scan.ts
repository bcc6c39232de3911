// Answers a pushdown scan from the column cache. The scan goes through its range in steps. A step takes a part of a chunk in one turn: the rows that
// the columns answer for are filtered and added at once, and the other keys are then read from the rows at the scan's timestamp. A range
// without a chunk is loaded first.
//
// Where the cache cannot go on, the request ends at the last key that it has passed. If it has passed none, it takes the row path.
import { errorpb, kvrpcpb } from '@flotilla/protocol';
import { compareKeys, isEntryKey, keyText, reservedStart } from '@flotilla/region';
import { firstWhere, TimeSlice } from '@flotilla/runtime';
import { maxTimestamp, type PushdownSelection } from '@flotilla/txn-format';
import { Chunk } from '../columns/chunk.ts';
import { edgeBehind, keyOfName, type NameRange } from '../columns/chunk-rows.ts';
import type { Claim } from '../columns/column-budget.ts';
import { ColumnQuery } from '../columns/column-query.ts';
import { RowReader } from '../columns/column-source.ts';
import type { LoadAdvice } from '../columns/load-advice.ts';
import { bytesOfPair, maxKeyErrors } from '../key-error.ts';
import type { LeaderMemory } from '../memory/region-knowledge.ts';
import { isExpiredBy, type Scanned, type ViewScan } from '../reads/view-scan.ts';
import { rangeWithin } from '../records/key-walk.ts';
import type { RegionView } from '../region-storage.ts';
import { distinctKeys } from '../request-scope.ts';
import { readFarBack, readKey, snapshotRefusal } from '../steps/read.ts';
import { foldKey } from './changed-rows.ts';
import { PacedSelection } from './paced-selection.ts';
import {
  type EncodedOrder,
  type RangeWork,
  refusalFor,
  responseOf,
  selectionOf,
  type WorkResults,
} from './row-work.ts';

type Answer = Scanned<WorkResults>;

/** What a scan needs beside its request. */
export interface CachedScanHelp {
  readonly order: EncodedOrder;
  /** The request ends once it has passed so many rows. */
  readonly mostRows: number;
  readonly advice: LoadAdvice;
  /** Reads records, on the store's thread or on a worker. */
  readonly read: (scan: ViewScan, work: RangeWork) => Promise<Answer>;
}

/** Reading a key by itself costs about as much as passing so many in a scan. */
const rowsPerKeyRead = 4;
/** So few keys are read one by one even where they lie close together. */
const fewKeys = 32;
/** The pairs for which a load's first page is sized. It returns none but those of locks. */
const loadLimit = 1_024;
/** The looks at a field that a step takes without a look at the clock. Some comparisons take microseconds, so the steps of a condition grow while they are quick. */
const looksPerStep = { least: 1_024, most: 32_768 };
const noBytes = new Uint8Array(0);
const { create } = kvrpcpb.ScanResponse;

const leaderChanged = errorpb.Error.create({
  message: 'the leader has begun anew',
  serverIsBusy: errorpb.ServerIsBusy.create({ reason: 'leader has begun anew' }),
});

/** Ends a scan with an answer that has nothing of what was passed so far. */
class Refused extends Error {
  readonly answer: Answer;

  constructor(answer: Answer) {
    super('the scan is refused');
    this.answer = answer;
  }
}

/** Answers from the cache as far as that can be done, and otherwise from the rows. */
export async function scanWithCache(scan: ViewScan, help: CachedScanHelp): Promise<Answer> {
  const { order, read } = help;
  const { limits, request } = scan;
  const selects = order.totals.length > 0 || order.where.length > 0;
  const owner = selects && limits.columnBytes > 0 && request.version !== maxTimestamp ? ownerOf(request) : undefined;
  if (owner === undefined) return read(scan, order);
  try {
    return await new CachedScan(scan, help, owner).answer();
  } catch (error) {
    return error instanceof Refused ? error.answer : refusalFor(error);
  }
}

/** What the keys of the collection, or of its indexes, begin with; `undefined` for a range that reaches beyond them. */
function ownerOf({ endKey, startKey }: kvrpcpb.ScanRequest): string | undefined {
  const nameEnd = isEntryKey(startKey) ? startKey.indexOf(0xff, reservedStart.length) : -1;
  if (nameEnd < 0 || compareKeys(startKey, endKey) >= 0) return undefined;
  // No byte of a name is ff, so its last one can be raised.
  const end = Uint8Array.of(...startKey.subarray(0, nameEnd - 1), (startKey[nameEnd - 1] as number) + 1);
  return compareKeys(endKey, end) <= 0 ? keyText(startKey.subarray(0, nameEnd)) : undefined;
}

class CachedScan {
  readonly #scan: ViewScan;
  readonly #help: CachedScanHelp;
  readonly #claim: Claim;
  readonly #slice: TimeSlice;
  readonly #paced: PacedSelection;
  readonly #memory: LeaderMemory;
  readonly #selection: PushdownSelection;
  readonly #query: ColumnQuery;
  /** Names the kind of query for `LoadAdvice`. */
  readonly #kind: string;
  /** The matches, and the locks in the way. */
  readonly #pairs: kvrpcpb.KvPair[] = [];
  readonly #expired: Uint8Array[] = [];
  /** The chunks of the last load that lie ahead. Whether kept or not, they are true at the scan's timestamp. */
  #loaded: Chunk[] = [];
  /** Set once a load has stopped before the end of its range, as the request then does. */
  #stop: { readonly resumeKey: Uint8Array; readonly middleKey: Uint8Array | undefined } | undefined;
  #rest: NameRange;
  /** Invariant: no key lies between this one and `#rest` at the scan's timestamp. */
  #lastName: string | undefined;
  #looksPerStep: number;
  #pairBytes = 0;
  #locks = 0;
  #cachedRows = 0;
  #loadedRows = 0;

  /** @throws {RowWorkError} */
  constructor(scan: ViewScan, help: CachedScanHelp, owner: string) {
    const { request, steps, view } = scan;
    this.#scan = scan;
    this.#help = help;
    this.#memory = steps.knowledge.memory(view);
    this.#selection = selectionOf(help.order);
    this.#query = new ColumnQuery(this.#selection);
    this.#claim = { owner, columns: [...this.#query.sources.keys()] };
    this.#slice = new TimeSlice(steps.runtime, scan.limits.cachedSliceMs);
    this.#paced = new PacedSelection(this.#selection, this.#slice);
    this.#looksPerStep = this.#selection.where === undefined ? looksPerStep.most : looksPerStep.least;
    this.#kind = [owner, this.#selection.returnsPairs, ...this.#claim.columns].join('\n');
    this.#rest = { from: keyText(request.startKey), to: keyText(request.endKey) };
  }

  async answer(): Promise<Answer> {
    const { expired, limits, steps } = this.#scan;
    const untilMs = this.#nowMs() + limits.scanMs;
    this.#view();
    let resumeKey: Uint8Array = noBytes;
    while (this.#rest.from < this.#rest.to && resumeKey.length === 0) {
      const mayEnd = this.#lastName !== undefined && this.#loaded.length === 0;
      if (this.#isFull || (mayEnd && this.#nowMs() >= untilMs) || !(await this.#step())) {
        if (this.#lastName === undefined && this.#locks === 0) return this.#readRows();
        resumeKey = keyOfName(this.#lastName ?? this.#rest.from);
      } else if (this.#stop !== undefined && this.#loaded.length === 0) resumeKey = this.#stop.resumeKey;
      if (this.#slice.isOver) await this.#slice.pause();
    }
    // A client of release 0.9 goes on after any full page, and without this key it would do so within what the totals have counted.
    if (resumeKey.length === 0 && this.#isPageFull) resumeKey = keyOfName(this.#lastName ?? '');
    for (const key of distinctKeys(this.#expired)) expired.push(key);
    const cached = this.#cachedRows;
    steps.hits.cachedRows += cached;
    this.#view().meter?.notePassed?.(0, cached / 100);
    this.#selection.examined += cached + this.#loadedRows;
    const middleKey = resumeKey === this.#stop?.resumeKey ? this.#stop.middleKey : undefined;
    return { ...(await responseOf(this.#paced, this.#pairs, resumeKey)), cached, ...(middleKey && { middleKey }) };
  }

  /** Whether the request has to end. That is never so before a key or a lock has been passed. */
  get #isFull(): boolean {
    if (this.#locks >= maxKeyErrors) return true;
    if (this.#lastName === undefined) return false;
    const hasPassedEnough =
      this.#cachedRows >= this.#help.mostRows || this.#expired.length >= this.#scan.limits.keysPerScan;
    return this.#isPageFull || this.#selection.isFull || hasPassedEnough;
  }

  get #isPageFull(): boolean {
    const { limits, request } = this.#scan;
    return this.#pairs.length - this.#locks >= request.limit || this.#pairBytes >= limits.bytesPerScan;
  }

  async #readRows(): Promise<Answer> {
    const { advice, order, read } = this.#help;
    const answer = await read({ ...this.#scan, view: this.#view() }, order);
    const { examined = 0, returned = 0 } = answer;
    const isSparse = examined >= this.#scan.limits.minRowsPerChunk && returned * rowsPerKeyRead <= examined;
    if (isSparse && this.#query.add === undefined) advice.note(this.#kind, 'sparse');
    return answer;
  }

  /** Returns false if the cache cannot answer for the next keys. */
  async #step(): Promise<boolean> {
    const { reverse } = this.#scan.request;
    const [loaded] = this.#loaded;
    if (loaded !== undefined) {
      const isServed = await this.#serve(loaded, true);
      if (isServed && (loaded.to <= this.#rest.from || loaded.from >= this.#rest.to)) this.#loaded.shift();
      if (!isServed && this.#query.isServedBy(loaded)) this.#help.advice.note(this.#kind, 'useless');
      return isServed;
    }
    const { from, to } = this.#rest;
    const replaced: Chunk[] = [];
    for (const chunk of this.#memory.columns.within(this.#rest, reverse)) {
      if (!this.#query.isServedBy(chunk)) replaced.push(chunk);
      else if (reverse ? chunk.to >= to : chunk.from <= from) return this.#serve(chunk, false);
      else return this.#load(reverse ? { from: chunk.to, to } : { from, to: chunk.from }, replaced);
    }
    return this.#load(this.#rest, replaced);
  }

  /** Reads a range that has no chunk with the query's columns, as far as one request may. */
  async #load(gap: NameRange, replaced: readonly Chunk[]): Promise<boolean> {
    const { limits, request } = this.#scan;
    const { advice, order, read } = this.#help;
    const { columns } = this.#memory;
    const [startKey, endKey] = [keyOfName(gap.from), keyOfName(gap.to)];
    const { end, start } = rangeWithin(this.#view(), startKey, endKey);
    if (compareKeys(start, end) >= 0) {
      this.#pass(request.reverse ? gap.from : gap.to);
      return true;
    }
    // A search may end at its first rows, and has to read its matches anyway.
    const isAdvised =
      this.#query.add === undefined ? advice.of(this.#kind) === 'sparse' : advice.of(this.#kind) !== 'useless';
    if (!isAdvised || this.#loadedRows >= limits.keysPerScan || !columns.budget.hasRoomFor(this.#claim)) return false;
    const sources = this.#query.sourcesBeside(replaced);
    const scope = this.#scan.steps.scopeOf(this.#view());
    const load = columns.beginLoad(gap, (name) => scope.holdsKey(keyOfName(name)));
    try {
      const part = { ...request, startKey, endKey, keysOnly: true, limit: loadLimit };
      const scan = { ...this.#scan, view: this.#view(), request: part, expired: this.#expired };
      const answer = await read(scan, { sources, wantsMiddle: order.wantsMiddle });
      if (answer.chunks === undefined) throw new Refused(answer);
      this.#slice.begin();
      const reader = new RowReader(sources);
      this.#loaded = answer.chunks.map((rows) => {
        const chunk = new Chunk(rows, reader, request.version);
        load.offer(chunk, rows.unsettled, this.#claim);
        return chunk;
      });
      // A chunk that is not kept knows nothing of these locks.
      for (const pair of answer.pairs) this.#addPair(pair);
      if (answer.resumeKey.length > 0) this.#stop = { resumeKey: answer.resumeKey, middleKey: answer.middleKey };
      return true;
    } finally {
      load.end();
    }
  }

  /** Takes the next part of a chunk that begins no later than the rest of the range. */
  async #serve(chunk: Chunk, isJustLoaded: boolean): Promise<boolean> {
    const { expiredUpToMs, limits, request } = this.#scan;
    const { reverse, version } = request;
    const { columns } = this.#memory;
    const query = this.#query;
    // Another query may have evicted a column during any wait.
    const isOfUse = () => version >= chunk.floor && query.isServedBy(chunk);
    if (!isOfUse()) return false;
    const part = chunk.nextPartOf(this.#rest, reverse, (all) =>
      query.rowsWithin(this.#looksPerStep, chunk, all, reverse),
    );
    // Once it has been dropped, a chunk hears of no write. Those that it misses commit after this scan's timestamp.
    await this.#fold(chunk, part);
    if (!isOfUse()) return false;
    columns.budget.noteUsed(chunk, this.#claim);
    // The next step takes the copy.
    if (!isJustLoaded && columns.compact(chunk, version)) return true;
    const { returnsExpiring } = this.#selection;
    const room = request.limit - (this.#pairs.length - this.#locks);
    const expiringUpToMs = returnsExpiring ? Number.MAX_VALUE : expiredUpToMs;
    // Totals cannot end within a part, so the page needs room for all that the part may return.
    const mostOthers = Math.min(limits.rowReadsPerChunk, returnsExpiring ? room : Number.POSITIVE_INFINITY);
    const divided = chunk.divide({ ...part, version, expiringUpToMs, columns: query.columnsIn(chunk) }, mostOthers);
    if (divided === undefined) return false;
    const { others, slots } = divided;
    const beganMs = this.#nowMs();
    const matches = query.filter(chunk, slots);
    this.#fitStep(this.#nowMs() - beganMs);
    const isDense = Math.min(matches.length, room) > fewKeys && matches.length * rowsPerKeyRead > slots.length;
    if (query.add === undefined && isDense) return false;
    const edgeSlot = slots.at(reverse ? 0 : -1);
    const names = query.add === undefined ? [...others, ...Array.from(matches, (slot) => chunk.nameAt(slot))] : others;
    query.add?.(chunk, matches);
    // The matches of a search are read from the rows, and count there.
    const [passed, matched] = query.add === undefined ? [slots.slice(), matches.slice()] : [slots, matches.slice(0, 0)];
    const stopName = await this.#readKeys(reverse ? names.sort().reverse() : names.sort());
    const countOf = (some: Uint16Array) =>
      stopName === undefined ? some.length : countUpTo(chunk, some, stopName, reverse);
    if (isJustLoaded) this.#loadedRows += countOf(passed) - countOf(matched);
    else this.#cachedRows += countOf(passed) - countOf(matched);
    const ends = [names.at(-1), edgeSlot === undefined ? undefined : chunk.nameAt(edgeSlot)].filter(
      (name) => name !== undefined,
    );
    this.#lastName = stopName ?? ends.sort().at(reverse ? 0 : -1) ?? this.#lastName;
    this.#pass(stopName === undefined ? (reverse ? part.from : part.to) : edgeBehind(stopName, reverse));
    return true;
  }

  /** Makes the condition of the next step take about a slice. */
  #fitStep(tookMs: number): void {
    const fitting =
      tookMs > 0 ? (this.#looksPerStep * this.#scan.limits.cachedSliceMs) / tookMs : Number.POSITIVE_INFINITY;
    this.#looksPerStep = Math.max(looksPerStep.least, Math.min(fitting, 4 * this.#looksPerStep, looksPerStep.most));
  }

  async #fold(chunk: Chunk, { from, to }: NameRange): Promise<void> {
    const { budget } = this.#memory.columns;
    for (const name of [...chunk.changed]) {
      if (name < from || name >= to) continue;
      if (this.#slice.isOver) await this.#slice.pause();
      if (!budget.has(chunk)) return;
      if (chunk.changed.has(name)) foldKey(chunk, name, this.#scan.request.version, this.#scan.steps, this.#view());
    }
  }

  /** Gives keys to the selection as the row path does. Resolves with the key at which the page of a search is full, if there is one. */
  async #readKeys(names: readonly string[]): Promise<string | undefined> {
    const { context, expiredUpToMs, request, steps } = this.#scan;
    const { keysOnly, passLocks, version } = request;
    for (const name of names) {
      if (this.#slice.isOver) await this.#slice.pause();
      const key = keyOfName(name);
      const get = kvrpcpb.GetRequest.create({ key, version, passLocks });
      let found = readKey(get, steps.scopeOf(this.#view()), name);
      if (found === undefined) {
        found = await steps.withSnapshot({ context }, kvrpcpb.GetResponse.create, (snapshot, safePoint) =>
          readFarBack(get, snapshot, safePoint),
        );
        if (found.regionError !== undefined) throw new Refused(create({ regionError: found.regionError }));
      }
      const { commitTs, error, notFound, startTs, value } = found;
      if (error !== undefined) this.#addPair(kvrpcpb.KvPair.create({ key, error }));
      else if (notFound) continue;
      else if (isExpiredBy(key, value, expiredUpToMs)) this.#expired.push(key);
      else {
        const preparing = this.#paced.prepare(key, value);
        if (preparing !== undefined) await preparing;
        if (this.#paced.takes(key, value))
          this.#addPair(kvrpcpb.KvPair.create({ key, value: keysOnly ? noBytes : value, commitTs, startTs }));
      }
      if (this.#query.add === undefined && this.#isPageFull) return name;
    }
    return undefined;
  }

  #addPair(pair: kvrpcpb.KvPair): void {
    this.#pairs.push(pair);
    if (pair.error === undefined) this.#pairBytes += bytesOfPair(pair);
    else this.#locks += 1;
  }

  #pass(edge: string): void {
    this.#rest = this.#scan.request.reverse ? { ...this.#rest, to: edge } : { ...this.#rest, from: edge };
  }

  /** The region as it is now. The scan goes on only under the same leader, and while nothing that it sees may have been collected. */
  #view(): RegionView {
    const { context, request, steps } = this.#scan;
    const view = steps.withSafePoint(steps.storage.view(context));
    if (view.type === 'refused') throw new Refused(create({ regionError: view.error }));
    if (steps.knowledge.memory(view.value) !== this.#memory) throw new Refused(create({ regionError: leaderChanged }));
    const error = snapshotRefusal(request.version, steps.knowledge.safePoint(view.value));
    if (error !== undefined) throw new Refused(create({ pairs: [kvrpcpb.KvPair.create({ error })] }));
    return view.value;
  }

  #nowMs(): number {
    return this.#scan.steps.runtime.clock.monotonicMs();
  }
}

/** The slots that a scan has passed once it has passed a key. */
function countUpTo(chunk: Chunk, slots: Uint16Array, name: string, isReverse: boolean): number {
  const edge = edgeBehind(name, isReverse);
  const before = firstWhere(0, slots.length, (at) => chunk.nameAt(slots[at] as number) >= edge);
  return isReverse ? slots.length - before : before;
}
