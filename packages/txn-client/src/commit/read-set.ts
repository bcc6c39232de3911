import { flotillapb, kvrpcpb } from '@flotilla/protocol';
import { compareKeys, isReservedRange, successorOf } from '@flotilla/region';
import { runBounded } from '@flotilla/runtime';
import { clusterKeyOf, transactionKeyEnd, transactionKeyStart, userKeyOf } from '@flotilla/txn-format';
import type { ClientDependencies } from '../client/client-dependencies.ts';
import { type PlacedKey, routable, without } from '../client/region-requests.ts';
import { eachBatch } from '../client/side-by-side.ts';
import { lostTo } from '../contention/contention-errors.ts';
import { inKeyOrder, type KeyTable, type ScanProgress } from '../table/key-table.ts';
import type { ReadRange } from '../table/reserved-keys.ts';
import type { CallTime } from '../time/call-time.ts';
import { refusalOf } from './prewriter.ts';

/** A transaction that checks its reads. */
export interface Validator {
  /** The snapshot of the reads. */
  readonly start: bigint;
  /** The timestamp that the transaction's own locks have, if its snapshot has moved on from that. */
  readonly ownLocks?: bigint | undefined;
  readonly commit: bigint;
  /** Whether it goes before the transaction with this start, which is about to write what was read. */
  readonly goesBefore: (other: bigint) => boolean;
  /** Whether it gives way without asking if that transaction lives. */
  readonly givesWay: boolean;
  readonly claimId?: number | undefined;
  /** Whether scans may still go on, so that their ranges count as they were asked for. */
  readonly isMidway?: boolean;
  /** Set after long scans. Divides ranges into those of one request each. */
  readonly cut?: ((ranges: readonly ReadRange[]) => ReadRange[]) | undefined;
  /** Hears of the entry for whose expiry the check fails. */
  readonly onExpired?: (key: Uint8Array) => void;
}

const maxRangesUnderWay = 32;
/** The requests share their store's thread, and each has to end in its own time. */
const maxLongRangesUnderWay = 4;

const { Transactions } = flotillapb;

/** Keys and ranges that a transaction has read, and the check that they are unchanged. */
export class ReadSet {
  readonly keys: readonly Uint8Array[];
  readonly #scans: readonly ScanProgress[];

  constructor(keys: readonly Uint8Array[], scans: readonly ScanProgress[] = []) {
    this.keys = keys;
    this.#scans = [...scans];
  }

  /** The patched keys of a table that were read, alone or as part of a range. */
  static patchedIn(table: KeyTable): Uint8Array[] {
    // A scan of transactional keys jumps over those of collections.
    const ranges = new ReadSet([], table.scans).ranges
      .flatMap(({ end = noKey, start }) => (isReservedRange(start, end) ? { start, end } : []))
      .sort((one, other) => compareKeys(other.start, one.start));
    /** The furthest end of the ranges that begin at or before the present key. */
    let reach: Uint8Array = noKey;
    return inKeyOrder(table.listed(({ isPatched }) => isPatched)).flatMap(({ key, read }) => {
      for (let next = ranges.at(-1); next !== undefined && compareKeys(next.start, key) <= 0; next = ranges.at(-1)) {
        ranges.pop();
        if (compareKeys(next.end, reach) > 0) reach = next.end;
      }
      return read !== 'no' || compareKeys(key, reach) < 0 ? [key] : [];
    });
  }

  /** The ranges as far as they were read. */
  get ranges(): ReadRange[] {
    return this.#scans.flatMap((scan) => readRangeOf(scan) ?? []);
  }

  /** The ranges as they were asked for. */
  get askedRanges(): ReadRange[] {
    return this.#scans.map(({ range }) => range);
  }

  /**
   * Checks that everything read at `start` is unchanged at `commit`, and that no write to it can still commit before `commit`.
   *
   * The check waits for no lock: the transaction holds locks itself, for which the other one may be waiting. Either the other's commit is
   * pushed behind `commit`, or this transaction has a conflict.
   *
   * @throws {TransactionError} with code `conflict`.
   */
  async validateFor(validator: Validator, deps: ClientDependencies, time: CallTime): Promise<void> {
    const { claimId, commit, cut, givesWay, goesBefore, isMidway, onExpired, ownLocks, start } = validator;
    const { resolver } = deps;
    const passLocks = ownLocks === undefined ? [] : [ownLocks];
    const check = async (error: kvrpcpb.KeyError | undefined, step: CallTime): Promise<boolean> => {
      if (error === undefined) return true;
      const { locked, takenKey } = error;
      if (takenKey !== undefined) onExpired?.(takenKey);
      if (locked === undefined) throw refusalOf(error);
      const { key, lockVersion: other } = locked;
      if (givesWay && !resolver.hasEnded(other)) throw lostTo(key, other);
      const fate = await resolver.fateOf(locked, goesBefore(other) ? commit : 0n, step);
      if (fate.type !== 'alive') await resolver.resolve([locked], fate, step);
      else if (fate.mayPass) passLocks.push(other);
      else throw lostTo(key, other);
      return false;
    };
    const keys = this.keys.map((key) => routable({ key }));
    const groups = await deps.requests.batchByRegion(keys, ({ key }) => key.length, time);
    const base = { startVersion: start, version: commit, claimId };
    const checkKeys = async (group: readonly PlacedKey[]): Promise<void> => {
      const step = time.renewed();
      for (let open = group; open.length > 0;) {
        const build = (items: readonly PlacedKey[], context: kvrpcpb.Context) => {
          return kvrpcpb.ValidateReadsRequest.create({
            ...base,
            context,
            passLocks: [...passLocks],
            keys: items.map(({ key }) => key),
          });
        };
        const request = { name: 'validate reads', method: Transactions.kvValidateReads, build };
        const { items, response } = await deps.requests.group(open, request, step.options);
        if (await check(response.error, step)) open = without(open, items);
      }
    };
    const checkRange = async (range: ReadRange): Promise<void> => {
      const end = range.end === undefined ? transactionKeyEnd : clusterKeyOf(range.end);
      let from = range.start.length === 0 ? transactionKeyStart : clusterKeyOf(range.start);
      for (let step = time.renewed(); compareKeys(from, end) < 0;) {
        const build = (context: kvrpcpb.Context) => {
          const ranges = [{ startKey: userKeyOf(from) ?? range.start, endKey: range.end ?? noKey }];
          return kvrpcpb.ValidateReadsRequest.create({ ...base, context, passLocks: [...passLocks], ranges });
        };
        const { kvValidateReads } = Transactions;
        const { requests } = deps;
        const answer = await requests.byClusterKey('validate reads', from, kvValidateReads, build, step.options);
        if (!(await check(answer.response.error, step))) continue;
        if (answer.region.endKey.length === 0) return;
        from = answer.region.endKey;
        step = time.renewed();
      }
    };
    const ranges = isMidway ? this.askedRanges : this.ranges;
    const atOnce = cut === undefined ? maxRangesUnderWay : maxLongRangesUnderWay;
    await Promise.all([eachBatch(groups, checkKeys), runBounded(cut?.(ranges) ?? ranges, atOnce, checkRange)]);
  }
}

/** A scan that has not reached its end has read no further than its last pair. */
function readRangeOf({ isWhole, last, range }: ScanProgress): ReadRange | undefined {
  if (isWhole) return range;
  if (last === undefined) return undefined;
  return range.isReverse ? { ...range, start: last } : { ...range, end: successorOf(last) };
}

const noKey = new Uint8Array(0);
