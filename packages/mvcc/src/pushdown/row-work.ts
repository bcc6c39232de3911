// What a pushdown scan does with the pairs that it finds, on whichever thread.
import { kvrpcpb, resumeKeyOf } from '@flotilla/protocol';
import type { TimeSlice } from '@flotilla/runtime';
import {
  decodeCondition,
  decodeTotalsSpec,
  PushdownSelection,
  packPairs,
  RowWorkError,
  Totals,
} from '@flotilla/txn-format';
import type { ColumnSource } from '../columns/column-source.ts';
import { maxKeyErrors } from '../key-error.ts';
import type { Scanned } from '../reads/view-scan.ts';
import type { RecordSnapshot } from '../region-storage.ts';
import { type ScanHelp, scanRegion } from '../steps/scan.ts';
import { type LoadResults, loadChunks } from './chunk-load.ts';
import { middleKeyOf } from './middle-key.ts';
import { PacedSelection } from './paced-selection.ts';

/** The fields of a request that say what is to be done with its pairs. */
export type EncodedOrder = Pick<kvrpcpb.PassRequest, 'returnsExpiring' | 'totals' | 'wantsMiddle' | 'where'>;

/** What is to be done with a range: the order of a request, or a load of these columns. */
export type RangeWork = EncodedOrder | { readonly sources: readonly ColumnSource[]; readonly wantsMiddle: boolean };

/** What either kind of work answers. */
export type WorkResults = RowResults & LoadResults;

/** What a pushdown scan answers beside its errors, which are the only `pairs` of its response. */
export interface RowResults {
  readonly packed: Uint8Array<ArrayBuffer>;
  readonly totals: Uint8Array;
  readonly refusal: string;
  readonly middleKey: Uint8Array;
  readonly examined: number;
  /** The number of the packed pairs. */
  readonly returned: number;
  /** The examined rows that were not read, because the column cache had them. */
  readonly cached: number;
}

/** The selection for one request. @throws {RowWorkError} */
export function selectionOf({ returnsExpiring, totals, where }: EncodedOrder): PushdownSelection {
  const condition = where.length === 0 ? undefined : decodeCondition(where);
  if (totals.length === 0) return new PushdownSelection({ where: condition });
  return new PushdownSelection({ totals: new Totals(decodeTotalsSpec(totals), condition), returnsExpiring });
}

/** The response of a pushdown scan that has taken `pairs`, among which are its errors. @throws {RowWorkError} */
export async function responseOf(
  selection: PacedSelection,
  pairs: readonly kvrpcpb.KvPair[],
  resumeKey: Uint8Array,
): Promise<Scanned<RowResults>> {
  const { create } = kvrpcpb.ScanResponse;
  const errors = pairs.filter(({ error }) => error !== undefined);
  if (errors.length > 0) return create({ pairs: errors.slice(0, maxKeyErrors) });
  const counts = { examined: selection.order.examined, returned: pairs.length };
  return { ...create({ resumeKey }), ...counts, packed: packPairs(pairs), totals: await selection.encodedTotals() };
}

/** As `scanRegion`, with an order for the pairs. A `slice` is given on the store's own thread. */
export async function scanWithPushdown(
  snapshot: RecordSnapshot,
  request: kvrpcpb.ScanRequest,
  help: ScanHelp,
  order: RangeWork,
  slice: TimeSlice | undefined,
): Promise<Scanned<WorkResults>> {
  if ('sources' in order) {
    const loaded = await loadChunks(snapshot, request, help, order.sources, slice);
    if (!order.wantsMiddle || loaded.resumeKey.length === 0) return loaded;
    return { ...loaded, middleKey: await middleKeyOf(snapshot, request, loaded.resumeKey) };
  }
  try {
    const selection = new PacedSelection(selectionOf(order), slice);
    const scanned = await scanRegion(snapshot, request, { ...help, selection });
    const response = await responseOf(selection, scanned.pairs, resumeKeyOf(scanned));
    // A page that is full of pairs has a caller who is the slower part.
    if (!order.wantsMiddle || scanned.resumeKey.length === 0) return response;
    return { ...response, middleKey: await middleKeyOf(snapshot, request, scanned.resumeKey) };
  } catch (error) {
    return refusalFor(error);
  }
}

/** The response of a pushdown scan whose order has failed. Any other error is thrown again. */
export function refusalFor(error: unknown): Scanned<RowResults> {
  if (error instanceof RowWorkError) return { ...kvrpcpb.ScanResponse.create(), refusal: error.message };
  throw error;
}
