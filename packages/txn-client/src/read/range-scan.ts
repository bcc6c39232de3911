import { type kvrpcpb, type metapb, resumeKeyOf } from '@flotilla/protocol';
import { compareKeys, keyBefore, successorOf } from '@flotilla/region';
import { assert, nextTurn } from '@flotilla/runtime';
import { clusterKeyOf, compareAsClusterKey, pooledUserKeyOf } from '@flotilla/txn-format';
import type { ClientDependencies } from '../client/client-dependencies.ts';
import { isBadLock } from '../client/lock-resolver.ts';
import { TransactionError } from '../input/transaction-error.ts';
import type { BytePair } from '../table/byte-pair.ts';
import type { ByteRange } from '../table/byte-range.ts';
import type { CallTime } from '../time/call-time.ts';

/** The rest of a scan, in keys of the cluster. */
export interface ScanPage {
  readonly range: ByteRange;
  readonly start: Uint8Array;
  readonly end: Uint8Array;
  readonly limit: number;
  /** The transactions whose locks do not block the scan. */
  readonly passed: Set<bigint>;
  /** Whether so much has been read that the rest is worth a store's worker thread, and larger pages. */
  readonly isLong?: boolean | undefined;
  /** Asks the store for a key at which the rest can be split. */
  readonly wantsMiddle?: boolean | undefined;
  /** Whether no `ScanMarks` need the answers to be short. */
  readonly isUnchecked?: boolean | undefined;
}

/** A page as one region has answered it. */
export interface ScanAnswer {
  readonly region: metapb.Region;
  readonly response: kvrpcpb.ScanResponse;
  /** Set if the store has selected the pairs: their totals, which are empty unless some were asked for. */
  readonly totals?: Uint8Array | undefined;
  /** The pairs from which the store has selected, if it tells. */
  readonly examined?: number | undefined;
  /** Those of them that came from the leader's column cache. */
  readonly cached?: number | undefined;
  /** A user's key at which the rest of the region can be split; may be empty. */
  readonly middleKey?: Uint8Array | undefined;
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
  /** Takes in an answer that counts, once, and returns the caller's pairs. */
  take(answer: ScanAnswer): readonly BytePair[] | Promise<readonly BytePair[]>;
}

const defaultScanAheadAfterPairs = 1_024;
/** A scan is long after the work of so many full pages, which takes about as long as the start of a thread. */
const pagesBeforeLong = 16;
/** The work of a request at which a store has stopped by itself, in full pages. */
const pagesOfStoppedRequest = 4;
/** A request of a long scan asks for so many pages. */
const pagesPerLongRequest = 8;
/** Its answer reaches the caller in pieces, with turns of the event loop between them. A worker in this process needs one for each page that it reads. */
const turnsPerPage = 4;

/** Reads a range from region to region, in pages that grow. A long scan asks for its next page while the caller works on one. */
export class RangeScan implements Pages {
  readonly #source: PageSource;
  readonly #deps: ClientDependencies;
  #rest: ScanPage;
  /** The answer for `#rest`, if that was asked for already. */
  #ahead: ScanAnswer | Promise<ScanAnswer | undefined> | undefined;
  /** The pairs that the caller has yet to get. */
  #held: readonly BytePair[] = [];
  #taken = 0;
  /** The `middleKey` of the last answer. */
  #middle: Uint8Array | undefined;
  /** The work of the stores so far, in full pages. The parts of a scan share it. */
  #work = { pages: 0 };

  constructor(first: ScanPage, answer: ScanAnswer | undefined, source: PageSource, deps: ClientDependencies) {
    this.#rest = first;
    this.#ahead = answer;
    this.#source = source;
    this.#deps = deps;
  }

  get isDone(): boolean {
    return this.#held.length === 0 && this.#isRead;
  }

  get isLong(): boolean {
    return this.#work.pages >= pagesBeforeLong;
  }

  get #isRead(): boolean {
    return compareKeys(this.#rest.start, this.#rest.end) >= 0;
  }

  async next(): Promise<readonly BytePair[]> {
    const { config, runtime } = this.#deps;
    const isRestOfAnswer = this.#held.length > 0;
    if (isRestOfAnswer) await nextTurn(runtime.timers);
    while (this.#held.length === 0 && !this.#isRead) {
      const time = this.#source.timeOfPage();
      this.#held = await this.step(time);
      const isWorthwhile = this.#taken >= (config.scanAheadAfterPairs ?? defaultScanAheadAfterPairs);
      if (isWorthwhile && this.#held.length > 0 && !this.#isRead) await this.#askAhead(time);
    }
    const held = this.#held;
    const isWhole = !isRestOfAnswer && held.length <= config.scanPagePairs;
    const page = isWhole ? held : held.slice(0, Math.ceil(config.scanPagePairs / turnsPerPage));
    this.#held = held.slice(page.length);
    this.#taken += page.length;
    return page;
  }

  /** The pairs of the next answer, which may be none. A caller uses either this or `next`. */
  async step(time: CallTime = this.#source.timeOfPage()): Promise<readonly BytePair[]> {
    const source = this.#source;
    try {
      let answer = (this.#ahead && (await this.#ahead)) ?? (await source.ask(this.#rest, time));
      if (isBlocked(answer)) answer = await this.#pastLocks(answer, time);
      this.#pass(answer);
      this.#middle = answer.middleKey?.length ? answer.middleKey : undefined;
      return source.take(answer);
    } catch (cause) {
      throw time.explain(cause);
    }
  }

  /**
   * Leaves the far part of the rest to a scan of its own: what lies beyond the present region, or else beyond the middle that the last answer
   * has named. If it knows of neither, the next request of a long scan asks for a middle. Not during a step.
   */
  splitOff(): RangeScan | undefined {
    assert(this.#ahead === undefined, 'a scan is split between its requests');
    const rest = this.#rest;
    const { isReverse } = rest.range;
    const region = this.#deps.requests.knownRegionOf(isReverse ? keyBefore(rest.end) : rest.start);
    const cut = [isReverse ? region?.startKey : region?.endKey, this.#middle && clusterKeyOf(this.#middle)].find(
      (key) =>
        key !== undefined && compareKeys(rest.start, key) < 0 && compareKeys(key, rest.end) < 0 && isUsersKey(key),
    );
    if (cut === undefined) {
      this.#rest = { ...rest, wantsMiddle: this.isLong };
      return undefined;
    }
    const [below, above] = [
      { ...rest, end: cut },
      { ...rest, start: cut },
    ];
    this.#rest = isReverse ? above : below;
    const beyond = new RangeScan(isReverse ? below : above, undefined, this.#source, this.#deps);
    beyond.#work = this.#work;
    return beyond;
  }

  /** Moves behind the last key that the store has passed, or else to the edge of the store's region. */
  #pass({ region, response }: ScanAnswer): void {
    const { scanPagePairs } = this.#deps.config;
    let { end, limit, passed, range, start } = this.#rest;
    const { pairs } = response;
    const resumeKey = resumeKeyOf(response);
    const last = resumeKey.length > 0 ? resumeKey : undefined;
    const bound = range.isReverse ? region.startKey : region.endKey;
    if (last === undefined && bound.length === 0) start = end;
    else if (range.isReverse) end = last === undefined ? bound : clusterKeyOf(last);
    else start = last === undefined ? bound : clusterKeyOf(successorOf(last));
    const hasStopped = (response.isCut || response.resumeKey.length > 0) && pairs.length < limit;
    this.#work.pages += hasStopped ? pagesOfStoppedRequest : pairs.length / scanPagePairs;
    const { isLong } = this;
    limit = Math.min(limit * 2, isLong ? pagesPerLongRequest * scanPagePairs : scanPagePairs);
    this.#rest = { range, start, end, limit, passed, isLong };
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

/** Whether a key of the cluster can be the bound of a request. */
function isUsersKey(clusterKey: Uint8Array): boolean {
  const key = pooledUserKeyOf(clusterKey);
  return key !== undefined && compareAsClusterKey(key, clusterKey) === 0;
}

function isBlocked({ response }: ScanAnswer): boolean {
  return response.pairs.some(({ error }) => error !== undefined);
}
