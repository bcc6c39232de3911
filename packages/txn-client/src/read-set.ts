import { flotillapb, kvrpcpb } from '@flotilla/protocol';
import { compareKeys, keyText, successorOf } from '@flotilla/region';
import { runBounded } from '@flotilla/runtime';
import { clusterKeyOf, transactionKeyEnd, transactionKeyStart, userKeyOf } from '@flotilla/txn-format';
import type { CallTime } from './call-time.ts';
import type { ClientDependencies } from './client-dependencies.ts';
import { refusalOf } from './prewriter.ts';
import { type PlacedKey, routable, without } from './region-requests.ts';
import { eachBatch } from './side-by-side.ts';
import { type ByteRange, SnapshotReader } from './snapshot-reader.ts';
import { TransactionError } from './transaction-error.ts';

/** Keys that were read, whether or not they were there; an absent end is open. */
interface ReadRange {
  readonly start: Uint8Array;
  readonly end: Uint8Array | undefined;
}

/** How far a scan has come. The scan keeps this up to date, since a caller may commit without ending the scan. */
export interface ScanProgress {
  readonly range: ByteRange;
  /** The last key that the caller was given. */
  last: Uint8Array | undefined;
  isWhole: boolean;
}

const maxRangesUnderWay = 32;

const { Transactions } = flotillapb;

/** The keys and ranges that a serializable transaction has read, to be checked when it commits. */
export class ReadSet {
  readonly #keys = new Map<string, { readonly key: Uint8Array }>();
  readonly #scans: ScanProgress[] = [];

  addKey(key: Uint8Array): this {
    this.#keys.set(keyText(key), { key });
    return this;
  }

  addScan(scan: ScanProgress): void {
    this.#scans.push(scan);
  }

  /**
   * Checks that everything read at `start` is unchanged at `commit`, and that no write to it can still commit before
   * `commit`.
   *
   * @throws {TransactionError} with code `conflict`.
   */
  async validate(
    start: bigint,
    { commit, round }: { readonly commit: bigint; readonly round: number },
    deps: ClientDependencies,
    time: CallTime,
  ): Promise<void> {
    const reader = new SnapshotReader(commit, deps);
    const check = async (error: kvrpcpb.KeyError | undefined, step: CallTime): Promise<boolean> => {
      if (error === undefined) return true;
      const { locked } = error;
      if (locked === undefined) throw refusalOf(error);
      // Two that check each other's keys would push each other on for ever: from the second time on, the older one goes first.
      if (round > 1 && locked.lockVersion < start) {
        throw new TransactionError('conflict', 'an older transaction is about to change what was read', {
          key: locked.key,
          other: locked.lockVersion,
        });
      }
      await reader.settle([error], step);
      return false;
    };
    const keys = [...this.#keys.values()].map(routable);
    const groups = await deps.requests.batchByRegion(keys, ({ key }) => key.length, time);
    const base = { startVersion: start, version: commit };
    const checkKeys = async (group: readonly PlacedKey[]): Promise<void> => {
      const step = time.renewed();
      for (let open = group; open.length > 0; ) {
        const build = (items: readonly PlacedKey[], context: kvrpcpb.Context) => {
          const { passLocks } = reader;
          return kvrpcpb.ValidateReadsRequest.create({
            ...base,
            context,
            passLocks,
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
      for (let step = time.renewed(); compareKeys(from, end) < 0; ) {
        const build = (context: kvrpcpb.Context) => {
          const ranges = [{ startKey: userKeyOf(from) ?? range.start, endKey: range.end ?? noKey }];
          return kvrpcpb.ValidateReadsRequest.create({ ...base, context, passLocks: reader.passLocks, ranges });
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
    const scanned = this.#scans.flatMap((scan) => readRangeOf(scan) ?? []);
    await Promise.all([eachBatch(groups, checkKeys), runBounded(scanned, maxRangesUnderWay, checkRange)]);
  }
}

/** A scan that has not reached its end has read no further than its last pair. */
function readRangeOf({ isWhole, last, range }: ScanProgress): ReadRange | undefined {
  if (isWhole) return range;
  if (last === undefined) return undefined;
  return range.isReverse ? { ...range, start: last } : { ...range, end: successorOf(last) };
}

const noKey = new Uint8Array(0);
