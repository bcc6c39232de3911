// Copies of a store's answers for callers in the same process. A refusal names the store's own regions, and a machine answers from its
// memory. The keys and values of gets and scans need no copy, because the engine gives each reader bytes of its own.
import { flotillapb, type kvrpcpb, tinykvpb } from '@flotilla/protocol';
import type { CommandResult } from '@flotilla/raftstore';
import { withOwnBytes } from '@flotilla/runtime';

const { kvCommit, kvGet, kvPrewrite, kvScan, rawScan } = tinykvpb.TinyKv;
const { kvBatchRead, kvPass, kvReadNearby, kvWriteEntry } = flotillapb.Transactions;

/** The fields in which the answers of `frequentPaths` may share bytes with the store. */
type SharingFields = Partial<
  Pick<kvrpcpb.PrewriteResponse, 'errors'> &
    Pick<kvrpcpb.ScanResponse, 'pairs'> &
    Pick<kvrpcpb.BatchReadResponse, 'regions'> &
    Pick<kvrpcpb.WriteEntryResponse, 'error' | 'present' | 'regionError'>
>;

const frequentPaths = new Set(
  [kvCommit, kvGet, kvPrewrite, kvScan, rawScan, kvBatchRead, kvPass, kvReadNearby, kvWriteEntry].map(
    ({ path }) => path,
  ),
);

/** The answer of the method at `path`, with bytes of its own. */
export function ownAnswer(path: string, answer: unknown): unknown {
  return frequentPaths.has(path) && !sharesBytes(answer as SharingFields) ? answer : withOwnBytes(answer);
}

function sharesBytes({ error, errors, pairs, present, regionError, regions }: SharingFields): boolean {
  if (regionError || error || errors?.length || present) return true;
  if (regions !== undefined)
    return regions.some(({ gets, scans }) => gets.some(sharesBytes) || scans.some(sharesBytes));
  return pairs?.some((pair) => pair.error !== undefined) === true;
}

/** The result of a command, with bytes of its own. */
export function ownResult(result: CommandResult): CommandResult {
  const { adminResponse, header, responses } = result.response;
  const shared = header?.error ?? adminResponse ?? responses[0]?.call ?? responses[0]?.snap;
  return shared !== undefined || responses.length > 1 ? withOwnBytes(result) : result;
}
