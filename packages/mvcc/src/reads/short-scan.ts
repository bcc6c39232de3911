import { kvrpcpb } from '@flotilla/protocol';
import { compareKeys } from '@flotilla/region';
import { assert } from '@flotilla/runtime';
import { TombstoneRuns } from '../memory/tombstone-runs.ts';
import { scanRegion } from '../steps/scan.ts';
import { createShortcutHits } from '../transaction-stats.ts';
import { loadPage } from './page-load.ts';
import { isAnswer, scanRows } from './row-scan.ts';
import { scanHere, type ViewScan } from './view-scan.ts';

/** A scan that still lacks rows after so many loads reads the database by itself. */
const maxLoads = 3;

/** Scans the row cache, after loading the pages that it lacks. What that cannot answer is read from the database. */
export async function scanShort(first: ViewScan): Promise<kvrpcpb.ScanResponse> {
  const { context, limits, steps } = first;
  let scan = first;
  for (let loads = 0; loads <= maxLoads; loads += 1) {
    const outcome = scanRows(scan);
    if (isAnswer(outcome)) return limits.auditsRows > 0 ? await audited(scan, outcome) : outcome;
    if (outcome === undefined || loads === maxLoads) break;
    const isLoaded = await loadPage(scan, outcome);
    const view = steps.withSafePoint(steps.storage.view(context));
    if (view.type === 'refused') return kvrpcpb.ScanResponse.create({ regionError: view.error });
    scan = { ...scan, view: view.value };
    if (!isLoaded) break;
  }
  return await scanHere(scan);
}

/** Asserts that a scan without any cache gives the same pairs, in the data of the moment of the response. */
async function audited({ limits, request, steps, view }: ViewScan, response: kvrpcpb.ScanResponse) {
  const snapshot = view.snapshot?.(request);
  if (snapshot === undefined) return response;
  const help = {
    clock: steps.runtime.clock,
    limits,
    tombstones: new TombstoneRuns(limits, createShortcutHits()),
    recorder: undefined,
    mayBeLocked: undefined,
    isExpired: () => false,
  };
  const { pairs } = await scanRegion(snapshot, { ...request, mayStop: false }, help).finally(() => snapshot.close());
  const isSame = pairs.length === response.pairs.length && pairs.every((pair, at) => isAlike(pair, response.pairs[at]));
  assert(isSame, 'a scan of the row cache gives what the records give');
  return response;
}

function isAlike(one: kvrpcpb.KvPair, other: kvrpcpb.KvPair | undefined): boolean {
  if (other === undefined || one.error !== undefined || one.commitTs !== other.commitTs) return false;
  return compareKeys(one.key, other.key) === 0 && compareKeys(one.value, other.value) === 0;
}
