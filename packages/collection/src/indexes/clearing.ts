// One call of `clear`. For each entry, the first row that fits counts:
//
// | case                                                          | who deletes                                          |
// | ------------------------------------------------------------- | ---------------------------------------------------- |
// | behind a write fence, which only a commit checks              | transactions, which also find the entries            |
// | `where` on the values of a program's own codec                | the same                                             |
// | `where`, while a node compares by the rules of release 0.9    | the same                                             |
// | no index, or the region of the entry holds its rows           | the leader, a page for each command                  |
// | otherwise                                                     | a transaction for each page that a leader has found  |
import { successorOf } from '@flotilla/region';
import {
  type BytePair,
  type ClientTransaction,
  hasFeature,
  type SnapshotReader,
  type SnapshotUse,
  TransactionError,
} from '@flotilla/txn-client';
import { type Condition, encodeCondition } from '@flotilla/txn-format';
import { type CollectionCallOptions, shown } from '../call-options.ts';
import { type ClearOrder, clearedPages } from '../entries/cleared-pages.ts';
import type { StoredRange } from '../entries/collection-shape.ts';
import { scanEntries } from '../entries/entry-ranges.ts';
import { stretchesOf } from '../entries/stretches.ts';
import { freshReader, withinTime } from '../entries/timed-call.ts';
import { writeFencesOf } from '../entries/write-fence.ts';
import { conditionIn, type Selector, selectorOf, type ValueShape } from '../rows/where.ts';
import { isEmptyBound, refuseEmpty } from './clear-range.ts';
import type { IndexDependencies } from './index-dependencies.ts';

/** An entry for a transaction to look at. One with a `commitTs` has its value, and is to go unless it has changed. */
type Candidate = Pick<BytePair, 'key'> & Partial<BytePair>;

/** Whether an entry is to go, as a transaction has read it. */
type Verdict = (pair: BytePair) => boolean;

/** The entries of a piece are in memory together, and nothing is known of their size at first. */
const firstReadEntries = 8;
const maxReadEntries = 256;
/** A piece ends with the entry that reaches one of these. So its keys mostly fit into one request to each region. */
const maxPiece = { bytes: 4 * 1024 * 1024, keys: 4_000 };
/** A request names keys up to this size. */
const maxNamedBytes = 1024 * 1024;

/** As `selectorOf`. A condition whose paths or limits are missing by mistake must not delete everybody's entries. */
export function clearSelectorOf(shape: ValueShape, range: object): Selector | undefined {
  const condition = conditionIn(shape, range);
  if (condition !== undefined) refuseEmptyLimits(condition);
  else if ('where' in range) refuseEmpty('an empty where');
  return selectorOf(shape, range);
}

function refuseEmptyLimits(condition: Condition): void {
  switch (condition.op) {
    case 'all':
    case 'any':
      for (const part of condition.of) refuseEmptyLimits(part);
      return;
    case 'not':
    case 'has':
    case 'record':
      refuseEmptyLimits(condition.of);
      return;
    case 'oneOf':
      return;
    default:
      if (isEmptyBound(condition.field)) refuseEmpty(`${condition.op}(${shown(condition.field)}) in where`);
  }
}

/** Deletes entries that meet a condition, with their rows, and counts them. */
export class Clearing {
  /** The entries that were deleted, as far as answers have told. */
  count = 0;
  readonly #deps: IndexDependencies;
  /** The snapshot in which the call began. */
  readonly #reader: SnapshotReader;
  readonly #use: SnapshotUse;
  readonly #limits: CollectionCallOptions;
  readonly #where: Selector | undefined;
  #readEntries = firstReadEntries;
  /** Falls when a piece has exceeded the limits of a transaction. */
  #maxEntries = maxPiece.keys;

  static async begin(deps: IndexDependencies, where: Selector | undefined, limits: CollectionCallOptions) {
    return new Clearing(deps, await withinTime(deps, limits, (time) => freshReader(deps, time)), where, limits);
  }

  private constructor(
    deps: IndexDependencies,
    reader: SnapshotReader,
    where: Selector | undefined,
    limits: CollectionCallOptions,
  ) {
    this.#deps = deps;
    this.#reader = reader;
    this.#use = deps.followUse(reader);
    this.#limits = limits;
    this.#where = where;
  }

  /** Deletes the entries of a range. What was written after the call began stays. */
  async clearRange(range: StoredRange): Promise<void> {
    for (const stretch of stretchesOf(range)) await this.#clearStretch(stretch);
  }

  async #clearStretch(range: StoredRange): Promise<void> {
    const isOld: Verdict = ({ commitTs = 0n }) => commitTs <= this.#reader.version;
    if (await this.#byLeaders({ startKey: range.start, endKey: range.end, startTs: this.#reader.version }, isOld))
      return;
    const found: Candidate[] = [];
    const scanned = { ...range, keysOnly: this.#where === undefined };
    const all = { ...this.#limits, limit: Number.POSITIVE_INFINITY };
    for await (const pair of scanEntries(this.#deps, this.#reader, scanned, all, (one) => one)) {
      if (this.#where?.matches(pair) !== false) found.push({ key: pair.key });
      if (found.length === maxReadEntries) await this.#byTransactions(found.splice(0), isOld);
    }
    await this.#byTransactions(found, isOld);
  }

  /**
   * Deletes those of some entries, in ascending order, for which `goes` holds at their turn. It holds for every entry that has a row in
   * the range `rows`, which leaders can therefore check in its place.
   */
  async clearKeys(keys: readonly Uint8Array[], rows: StoredRange | undefined, goes: Verdict): Promise<void> {
    const { indexes } = this.#deps;
    for (const some of partsOf(keys)) {
      const [startKey] = some as [Uint8Array];
      const isSpread = indexes.covers(startKey) && indexes.versionForLeader(startKey, 0) === undefined;
      const named = rows && !isSpread ? { keys: some, rowsStart: rows.start, rowsEnd: rows.end } : undefined;
      const endKey = successorOf(some.at(-1) as Uint8Array);
      if (named !== undefined) {
        // With `each`, a later page of rows may name an entry again, which must not count twice.
        const startTs = await withinTime(this.#deps, this.#limits, (time) => time.timestamp(this.#deps.timestamps));
        if (await this.#byLeaders({ startKey, endKey, named, startTs }, goes)) continue;
      }
      await this.#byTransactions(
        some.map((key) => ({ key })),
        goes,
      );
    }
  }

  /** Resolves with false if only transactions can do the work. */
  async #byLeaders(
    target: Pick<ClearOrder, 'startKey' | 'endKey' | 'named' | 'startTs'>,
    goes: Verdict,
  ): Promise<boolean> {
    const deps = this.#deps;
    const condition = this.#where?.condition;
    if (this.#where !== undefined && condition === undefined) return false;
    if (writeFencesOf(deps).length > 0) return false;
    if (condition !== undefined && !(await this.#mayLeadersCompare())) return false;
    const order: ClearOrder = {
      ...target,
      version: this.#reader.version,
      condition: condition && encodeCondition(condition),
      schemaVersion: () => deps.indexes.schemaVersionOf(target.startKey),
      learnFrom: (error, time) => deps.indexes.learnFrom(error, time),
    };
    for await (const { count, left } of clearedPages(deps, order, this.#limits)) {
      this.#use.note();
      this.count += count;
      await this.#byTransactions(left, goes);
    }
    return true;
  }

  #mayLeadersCompare(): Promise<boolean> {
    const deps = this.#deps;
    return withinTime(deps, this.#limits, (time) => hasFeature(deps.clusterVersion, 'comparisons', time));
  }

  /** A writer that changes an entry of a piece makes the piece run again. */
  async #byTransactions(candidates: readonly Candidate[], goes: Verdict): Promise<void> {
    for (let done = 0; done < candidates.length;) {
      const piece = candidates.slice(done, done + this.#maxEntries);
      let size = piece.length;
      const run = async (tx: ClientTransaction<unknown>) => {
        const outcome = await this.#deletePiece(tx, piece, goes);
        size = outcome.examined;
        return outcome;
      };
      this.#use.note();
      try {
        const { deleted, examined } = await this.#deps.transact(run, this.#limits);
        this.count += deleted;
        done += examined;
      } catch (error) {
        const isTooLarge = error instanceof TransactionError && error.code === 'transactionTooLarge';
        if (!isTooLarge || size === 1) throw error;
        this.#maxEntries = size >> 1;
      }
    }
  }

  /** Examines the first entries, at least one. A first run assumes that the entries are as their leader has found them. */
  async #deletePiece(tx: ClientTransaction<unknown>, piece: readonly Candidate[], goes: Verdict) {
    const { indexes, leaderTimestamps } = this.#deps;
    const entries = tx.entries();
    const assumes = tx.attempt === 1 && leaderTimestamps.areOffered && piece.every(({ commitTs }) => commitTs);
    const pairs = assumes
      ? (piece as readonly BytePair[])
      : await (await entries.reader()).readPairs(piece.slice(0, this.#readEntries).map(({ key }) => key));
    const done = { examined: 0, deleted: 0, bytes: 0, keys: 0 };
    for (const pair of pairs) {
      if (done.bytes >= maxPiece.bytes || done.keys >= maxPiece.keys) break;
      done.examined += 1;
      if (pair === undefined) continue;
      done.bytes += pair.value.length;
      if (!assumes && (this.#where?.matches(pair) === false || !goes(pair))) continue;
      if (assumes) tx.addPrecondition(pair.key, pair);
      entries.write(pair.key, undefined);
      done.keys += 1 + indexes.rowCountOf(pair);
      done.deleted += 1;
    }
    const doubled = Math.min(2 * this.#readEntries, maxReadEntries);
    if (!assumes) this.#readEntries = done.examined < pairs.length ? done.examined : doubled;
    return done;
  }
}

function* partsOf(keys: readonly Uint8Array[]): Generator<readonly Uint8Array[]> {
  for (let from = 0, to = 0; from < keys.length; from = to) {
    for (let bytes = 0; to < keys.length && bytes < maxNamedBytes; to += 1) bytes += (keys[to] as Uint8Array).length;
    yield keys.slice(from, to);
  }
}
