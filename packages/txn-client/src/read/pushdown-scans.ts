// A pushdown scan has a leader select or add up the pairs that it reads. Where a snapshot is read at nearby replicas, or a node still
// compares by the rules of release 0.9, the caller reads all pairs and selects them itself, with the same `PushdownSelection`.
import { weightOf, weightOfRange } from '@flotilla/client/routing';
import { flotillapb, kvrpcpb } from '@flotilla/protocol';
import { compareKeys, isKeyInRegion, isReservedRange } from '@flotilla/region';
import { TimeSlice } from '@flotilla/runtime';
import {
  encodeCondition,
  encodeTotalsSpec,
  maxBatchGets,
  type PushdownSelection,
  RowWorkError,
  unpackPairs,
} from '@flotilla/txn-format';
import type { ClientDependencies } from '../client/client-dependencies.ts';
import { type PlacedKey, routable } from '../client/region-requests.ts';
import { hasFeature } from '../client/required-feature.ts';
import { eachBatch } from '../client/side-by-side.ts';
import { TransactionError } from '../input/transaction-error.ts';
import type { BytePair } from '../table/byte-pair.ts';
import type { CallTime } from '../time/call-time.ts';
import type { PageSource, ScanAnswer, ScanPage } from './range-scan.ts';

type Order = Pick<kvrpcpb.PassRequest, 'returnsExpiring' | 'totals' | 'where'>;

/** What a pushdown scan over keys needs of its snapshot's reader. */
interface KeySource extends Pick<PageSource, 'settle'> {
  fields(
    time: CallTime,
    isRepeated: boolean,
  ): Pick<kvrpcpb.PassRequest, 'isOfPast' | 'pastLeadMs' | 'version' | 'waitMs'>;
  take(answer: ScanAnswer): Promise<void>;
}

const noBytes = new Uint8Array(0);

/** Sends the pushdown scans of one snapshot. */
export class PushdownScans {
  readonly #deps: ClientDependencies;
  readonly #orders = new WeakMap<PushdownSelection, Order>();
  /** Whether the scheduler has said that the cluster lacks the present rules of comparison. It is asked once for a snapshot. */
  #lacksComparisons = false;

  constructor(deps: ClientDependencies) {
    this.#deps = deps;
  }

  /** Asks the region of `clusterKey` for a page of a scan. Resolves with `undefined` if that has to be a plain scan. */
  async scanRange(
    clusterKey: Uint8Array,
    scan: kvrpcpb.ScanRequest,
    { isLong = false, isUnchecked, wantsMiddle = false }: ScanPage,
    selection: PushdownSelection | undefined,
    time: CallTime,
  ): Promise<ScanAnswer | undefined> {
    if (!isReservedRange(scan.startKey, scan.endKey) || !(await this.#isOffered(selection, time))) return undefined;
    const fields = { ...scan, ...this.#orderOf(selection), isLong, isUnchecked, wantsMiddle };
    return this.#ask(clusterKey, (context) => ({ ...fields, context }), weightOfRange(undefined), time);
  }

  /** Has the leaders of some keys select their pairs. Resolves with the keys that the caller has to read itself. */
  async scanKeys(
    keys: readonly Uint8Array[],
    selection: PushdownSelection,
    timeOfPart: () => CallTime,
    source: KeySource,
  ): Promise<readonly Uint8Array[]> {
    const time = timeOfPart();
    if (keys.length === 0 || !(await this.#isOffered(selection, time))) return keys;
    // In their order, a store's last key tells which keys it has read.
    const placed = keys.map((key) => routable({ key })).sort((left, right) => compareKeys(left.key, right.key));
    const batches = await this.#deps.requests.batchByRegion(placed, ({ key }) => key.length, time, maxBatchGets);
    await eachBatch(batches, (batch) => this.#scanBatch(batch, selection, timeOfPart, source));
    return [];
  }

  async #scanBatch(
    batch: readonly PlacedKey[],
    selection: PushdownSelection,
    timeOfPart: () => CallTime,
    source: KeySource,
  ): Promise<void> {
    const passed = new Set<bigint>();
    let open = batch;
    for (let time = timeOfPart(), isRepeated = false; open.length > 0;) {
      let sent: Uint8Array[] = [];
      const build: Build = (context, region) => {
        sent = open.filter(({ clusterKey }) => isKeyInRegion(clusterKey, region)).map(({ key }) => key);
        return {
          ...source.fields(time, isRepeated),
          ...this.#orderOf(selection),
          context,
          keys: sent,
          passLocks: [...passed],
        };
      };
      try {
        const answer = await this.#ask((open[0] as PlacedKey).clusterKey, build, weightOf(open.length), time);
        const { pairs, resumeKey } = answer.response;
        const errors = pairs.flatMap(({ error }) => error ?? []);
        isRepeated = errors.length > 0;
        if (isRepeated) await source.settle(errors, time, passed);
        else {
          await source.take(answer);
          open = open.slice(
            resumeKey.length === 0 ? sent.length : sent.findIndex((key) => compareKeys(key, resumeKey) === 0) + 1,
          );
          if (open.length > 0) time = timeOfPart();
        }
      } catch (cause) {
        throw time.explain(cause);
      }
    }
  }

  #isOffered(selection: PushdownSelection | undefined, time: CallTime): boolean | Promise<boolean> {
    const { clusterVersion, requests } = this.#deps;
    if (requests.hasDetour) return false;
    const compares = selection !== undefined && (selection.needsValues || selection.totals?.needsKeys === true);
    if (!compares || clusterVersion.allows('comparisons')) return true;
    if (this.#lacksComparisons) return false;
    return hasFeature(clusterVersion, 'comparisons', time).then((isAllowed) => {
      this.#lacksComparisons = !isAllowed;
      return isAllowed;
    });
  }

  async #ask(clusterKey: Uint8Array, build: Build, weight: number, time: CallTime): Promise<ScanAnswer> {
    const { requests } = this.#deps;
    const { kvPass } = flotillapb.Transactions;
    const request = (...args: Parameters<Build>) => kvrpcpb.PassRequest.create(build(...args));
    const { region, response } = await requests.byClusterKey(
      'pass',
      clusterKey,
      kvPass,
      request,
      time.options,
      undefined,
      weight,
    );
    const { cached, errors, examined, middleKey, refusal, resumeKey, totals } = response;
    if (refusal !== '') throw new TransactionError('invalidArgument', refusal);
    const pairs =
      errors.length > 0 ? errors.map((error) => kvrpcpb.KvPair.create({ error })) : unpackPairs(response.packedPairs);
    const page = kvrpcpb.ScanResponse.create({ pairs, resumeKey, isLast: resumeKey.length === 0 });
    return { region, response: page, totals, middleKey, examined, cached };
  }

  #orderOf(selection: PushdownSelection | undefined): Order | undefined {
    if (selection === undefined) return undefined;
    const { returnsExpiring, totals, where } = selection;
    const order =
      this.#orders.get(selection) ??
      withinRowLimits(() => ({
        returnsExpiring,
        totals: totals === undefined ? noBytes : encodeTotalsSpec(totals.spec),
        where: where === undefined ? noBytes : encodeCondition(where),
      }));
    this.#orders.set(selection, order);
    return order;
  }
}

type Build = (context: kvrpcpb.Context, region: ScanAnswer['region']) => Partial<kvrpcpb.PassRequest>;

/** The pairs of an answer that the caller gets. What the selection adds up has been added afterwards. */
export async function selectedOf(
  { response: { pairs }, totals }: ScanAnswer,
  selection: PushdownSelection,
  { runtime }: ClientDependencies,
): Promise<readonly BytePair[]> {
  if (totals === undefined) return selectHere(pairs, selection);
  if (selection.totals !== undefined)
    await new TimeSlice(runtime).run(selection.totals.mergeInSteps(totals)).catch(throwAsInvalid);
  return pairs;
}

/** As `selectedOf`, for pairs that no store has selected. */
export function selectHere(pairs: readonly (BytePair | undefined)[], selection: PushdownSelection): BytePair[] {
  return withinRowLimits(() =>
    pairs.filter((pair): pair is BytePair => pair !== undefined && selection.takes(pair.key, pair.value)),
  );
}

/** Runs work on rows. @throws {TransactionError} with code `invalidArgument` at a limit of a condition or of totals. */
export function withinRowLimits<Result>(work: () => Result): Result {
  try {
    return work();
  } catch (error) {
    return throwAsInvalid(error);
  }
}

function throwAsInvalid(error: unknown): never {
  throw error instanceof RowWorkError ? new TransactionError('invalidArgument', error.message) : error;
}
