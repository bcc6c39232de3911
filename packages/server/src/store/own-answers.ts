// Copies of a store's answers for callers in the same process. `withOwnBytes` would do for all of them; the answers to gets, writes
// and scans are copied by hand, because a walk through their fields costs a large part of such a call.
import { type kvrpcpb, tinykvpb } from '@flotilla/protocol';
import type { CommandResult } from '@flotilla/raftstore';
import { copyBytes, withOwnBytes } from '@flotilla/runtime';

/** The answer of the method at `path`, with bytes of its own. */
export function ownAnswer(path: string, answer: unknown): unknown {
  if (path !== tinykvpb.TinyKv.rawScan.path) return withOwnBytes(answer);
  const { kvs, ...rest } = answer as kvrpcpb.RawScanResponse;
  const ownKvs = kvs.map(({ key, value }) => ({ error: undefined, key: copyBytes(key), value: copyBytes(value) }));
  return { ...withOwnBytes(rest), kvs: ownKvs };
}

/** The result of a command, with bytes of its own. */
export function ownResult(result: CommandResult): CommandResult {
  const { adminResponse, header, responses } = result.response;
  if ((header?.error ?? adminResponse) !== undefined || responses.length > 1) return withOwnBytes(result);
  const [only] = responses;
  if (only === undefined || (only.put ?? only.delete) !== undefined) return result;
  if (only.get === undefined) return withOwnBytes(result);
  return { response: { header, responses: [{ ...only, get: { value: copyBytes(only.get.value) } }], adminResponse } };
}
