import { type kvrpcpb, tinykvpb } from '@flotilla/protocol';
import type { LeaderReads, TransactionStore } from '@flotilla/transaction/store';
import { type GuardedCall, guardedCalls } from '../access/call-access.ts';
import { checkBounds, isPossibleKey } from '../access/field-rules.ts';
import type { Tenant } from '../admission/admission-controller.ts';
import type { ServerConfig } from '../config.ts';
import { type CallKind, callKinds } from '../load/call-kinds.ts';

const { kvGet, kvScan } = tinykvpb.TinyKv;
const none: readonly never[] = [];

/**
 * The direct reads of a store for its own process, which may read everything. They pass the checks of a request, and are booked as those of
 * `tenant`. They need room in the work queue, and no ticket. A read that fails is left to the request, which then meets the same failure.
 */
export function leaderReadsOf(store: TransactionStore, config: ServerConfig, tenant: Tenant | undefined): LeaderReads {
  const [getKind, scanKind] = [kvGet, kvScan].map(({ path }) => callKinds.get(path)) as [CallKind, CallKind];
  const scanFields = (guardedCalls.get(kvScan.path) as GuardedCall).fields;
  const { time } = store;
  const { ledger, workQueues } = tenant?.admission ?? {};
  const isPossible = (key: Uint8Array): boolean => isPossibleKey(key, config);
  const mayBegin = (regionId: number, version: bigint): boolean =>
    workQueues?.reads.hasRoomFor(regionId) !== false &&
    (time === undefined || time.hasReached(version) || time.hasProbablyReached(version));
  return {
    get(context, keys, version) {
      if (!mayBegin(context.regionId, version) || !keys.every(isPossible)) return none;
      const startMs = ledger?.nowMs() ?? 0;
      let answers: readonly kvrpcpb.GetResponse[];
      try {
        answers = store.direct.get(context, keys, version);
      } catch {
        return none;
      }
      workQueues?.reads.noteEnded(1);
      for (let at = 0; at < answers.length; at += 1) {
        const calls = ledger?.draw(getKind) ?? 0;
        if (calls > 0) tenant?.book(getKind, { key: keys[at] }, answers[at], startMs, 0, calls);
      }
      return answers;
    },
    scan(request) {
      if (!mayBegin(request.context?.regionId ?? 0, request.version)) return undefined;
      const startMs = ledger?.nowMs() ?? 0;
      let answer: kvrpcpb.ScanResponse | undefined;
      try {
        checkBounds(scanFields, request, config);
        answer = store.direct.scan(request);
      } catch {
        return undefined;
      }
      workQueues?.reads.noteEnded(1);
      if (answer !== undefined) tenant?.book(scanKind, request, answer, startMs);
      return answer;
    },
  };
}
