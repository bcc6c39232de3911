// Copies of a store's answers for callers in the same process. A refusal names the store's own regions, and a machine answers from its
// memory. The keys and values of gets and scans need no copy, because the engine gives each reader bytes of its own.
import { flotillapb, type kvrpcpb, tinykvpb } from '@flotilla/protocol';
import type { CommandResult } from '@flotilla/raftstore';
import { withOwnBytes } from '@flotilla/runtime';

const { kvCommit, kvGet, kvPrewrite, kvScan, rawScan } = tinykvpb.TinyKv;
const { kvReadNearby, kvWriteEntry } = flotillapb.Transactions;

/** The fields in which the answers of `frequentPaths` may share bytes with the store. */
type SharingFields = Partial<
  Pick<kvrpcpb.PrewriteResponse, 'errors'> &
    Pick<kvrpcpb.ScanResponse, 'pairs'> &
    Pick<kvrpcpb.WriteEntryResponse, 'error' | 'present' | 'regionError'>
>;

const frequentPaths = new Set(
  [kvCommit, kvGet, kvPrewrite, kvScan, rawScan, kvReadNearby, kvWriteEntry].map(({ path }) => path),
);

/** The answer of the method at `path`, with bytes of its own. */
export function ownAnswer(path: string, answer: unknown): unknown {
  if (!frequentPaths.has(path)) return withOwnBytes(answer);
  const { error, errors, pairs, present, regionError } = answer as SharingFields;
  const hasErrors = regionError || error || errors?.length || pairs?.some((pair) => pair.error !== undefined);
  return hasErrors || present ? withOwnBytes(answer) : answer;
}

/** The result of a command, with bytes of its own. */
export function ownResult(result: CommandResult): CommandResult {
  const { adminResponse, header, responses } = result.response;
  const shared = header?.error ?? adminResponse ?? responses[0]?.call ?? responses[0]?.snap;
  return shared !== undefined || responses.length > 1 ? withOwnBytes(result) : result;
}
