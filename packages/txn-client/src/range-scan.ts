import type { kvrpcpb, metapb } from '@flotilla/protocol';
import { compareKeys, isReservedRange, successorOf } from '@flotilla/region';
import { nextTurn } from '@flotilla/runtime';
import { clusterKeyOf } from '@flotilla/txn-format';
import type { Condition } from '@flotilla/txn-format/internal';
import type { BytePair } from './byte-pair.ts';
import type { CallTime } from './call-time.ts';
import type { ClientDependencies } from './client-dependencies.ts';
import { isBadLock } from './lock-resolver.ts';
import { requireFeature } from './required-feature.ts';
import { TransactionError } from './transaction-error.ts';

/** Which keys a scan passes; an absent bound is open. */
export interface ByteRange {
  readonly start: Uint8Array;
  /** Excluded. */
  readonly end: Uint8Array | undefined;
  readonly isReverse: boolean;
  /** Leaves the values out. */
  readonly keysOnly?: boolean | undefined;
  /** For the scans of a `ViewReader` over entries: only those that meet this condition. */
  readonly where?: Condition | undefined;
  /** For rows of an index: the caller will get their entries next, and the collection's catalog. */
  readonly withEntries?: boolean | undefined;
  readonly withCatalog?: boolean | undefined;
  /** A key counts as present, without a value, if its lock is in the way for this long or cannot be asked about. */
  readonly maxLockWaitMs?: number | undefined;
}

/** The rest of a scan, in keys of the cluster. */
export interface ScanPage {
  readonly range: ByteRange;
  readonly start: Uint8Array;
  readonly end: Uint8Array;
  readonly limit: number;
  /** The transactions whose locks do not block the scan. */
  readonly passed: Set<bigint>;
}

/** A page as one region has answered it. */
export interface ScanAnswer {
  readonly region: metapb.Region;
  readonly response: kvrpcpb.WholeScanResponse;
}

/** The pages of a range, in order. */
export interface Pages {
  /** Whether the last page has been read. */
  readonly isDone: boolean;
  /** The next page, which is empty only at the end. One call at a time. */
  next(): Promise<readonly BytePair[]>;
}

/** What a scan needs of its snapshot's reader. */
export interface PageSource {
  timeOfPage(): CallTime;
  ask(page: ScanPage, time: CallTime, isRepeated?: boolean): Promise<ScanAnswer>;
  /** See `SnapshotReader.settle`. */
  settle(errors: readonly kvrpcpb.KeyError[], time: CallTime, passed: Set<bigint>): Promise<void>;
  /** Hears of each response whose pairs the caller gets. */
  onPage(response: kvrpcpb.WholeScanResponse): void;
}

const defaultScanAheadAfterPairs = 1_024;

/** Reads a range from region to region, in pages that grow. A long scan asks for its next page while the caller works on one. */
export class RangeScan implements Pages {
  readonly #source: PageSource;
  readonly #deps: ClientDependencies;
  #rest: ScanPage;
  /** The answer for `#rest`, if that was asked for already. */
  #ahead: ScanAnswer | Promise<ScanAnswer | undefined> | undefined;
  #taken = 0;

  constructor(first: ScanPage, answer: ScanAnswer | undefined, source: PageSource, deps: ClientDependencies) {
    this.#rest = first;
    this.#ahead = answer;
    this.#source = source;
    this.#deps = deps;
  }

  get isDone(): boolean {
    return compareKeys(this.#rest.start, this.#rest.end) >= 0;
  }

  async next(): Promise<readonly BytePair[]> {
    const source = this.#source;
    const { clusterVersion, config } = this.#deps;
    const { end, start } = this.#rest.range;
    const needsCollections = this.#taken === 0 && end !== undefined && isReservedRange(start, end);
    while (!this.isDone) {
      const time = source.timeOfPage();
      const requiring = needsCollections && requireFeature(clusterVersion, 'collections', time);
      if (requiring) await requiring;
      let answer: ScanAnswer;
      try {
        answer = (this.#ahead && (await this.#ahead)) ?? (await source.ask(this.#rest, time));
        if (isBlocked(answer)) answer = await this.#pastLocks(answer, time);
      } catch (cause) {
        throw time.explain(cause);
      }
      source.onPage(answer.response);
      this.#pass(answer);
      const { pairs } = answer.response;
      if (pairs.length === 0) continue;
      if (this.#taken >= (config.scanAheadAfterPairs ?? defaultScanAheadAfterPairs) && !this.isDone)
        await this.#askAhead(time);
      this.#taken += pairs.length;
      return pairs;
    }
    return [];
  }

  /** Moves behind the last key that the store has passed, or else to the edge of the store's region. */
  #pass({ region, response: { isCut, pairs, resumeKey } }: ScanAnswer): void {
    let { end, limit, passed, range, start } = this.#rest;
    const lastOfFullPage = pairs.length < limit && !isCut ? undefined : pairs.at(-1)?.key;
    const last = resumeKey.length > 0 ? resumeKey : lastOfFullPage;
    const bound = range.isReverse ? region.startKey : region.endKey;
    if (last === undefined && bound.length === 0) start = end;
    else if (range.isReverse) end = last === undefined ? bound : clusterKeyOf(last);
    else start = last === undefined ? bound : clusterKeyOf(successorOf(last));
    this.#rest = { range, start, end, limit: Math.min(limit * 2, this.#deps.config.scanPagePairs), passed };
    this.#ahead = undefined;
  }

  async #askAhead(time: CallTime): Promise<void> {
    // A failure is left to the request that is sent when the caller wants the page.
    this.#ahead = this.#source.ask(this.#rest, time).catch(() => undefined);
    // The caller's loop will not let the event loop turn, and the request needs two turns to reach a socket or LevelDB.
    await nextTurn(this.#deps.runtime.timers);
    await nextTurn(this.#deps.runtime.timers);
  }

  /** Asks for the page again until no lock is in its way, or the range's `maxLockWaitMs` is over. */
  async #pastLocks(first: ScanAnswer, time: CallTime): Promise<ScanAnswer> {
    const { maxLockWaitMs } = this.#rest.range;
    const lockTime =
      maxLockWaitMs === undefined ? time : time.waitingFor(Math.min(maxLockWaitMs, time.remainingMs / 2));
    let answer = first;
    while (isBlocked(answer)) {
      const errors = answer.response.pairs.flatMap(({ error }) => error ?? []);
      try {
        await this.#source.settle(errors, lockTime, this.#rest.passed);
      } catch (error) {
        const isLocked = isBadLock(error) || (error instanceof TransactionError && error.code === 'lockTimeout');
        if (maxLockWaitMs !== undefined && isLocked) break;
        throw error;
      }
      answer = await this.#source.ask(this.#rest, time, true);
    }
    return answer;
  }
}

function isBlocked({ response }: ScanAnswer): boolean {
  return response.pairs.some(({ error }) => error !== undefined);
}
