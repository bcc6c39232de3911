// Has the leaders of a range delete its entries, a page for each request.
import { currentCall } from '@flotilla/client';
import { weightOfRange } from '@flotilla/client/routing';
import { flotillapb, kvrpcpb } from '@flotilla/protocol';
import { compareKeys, successorOf } from '@flotilla/region';
import {
  byTransaction,
  type CallTime,
  type ClientDependencies,
  reservationIn,
  TransactionError,
  yieldTo,
  yieldToReservation,
} from '@flotilla/txn-client';
import { clusterKeyOf, userKeyOf } from '@flotilla/txn-format';
import type { CollectionCallOptions } from '../call-options.ts';
import { keyBehind } from './entry-ranges.ts';
import { withinTime } from './timed-call.ts';

/** What the leaders are to delete. */
export interface ClearOrder
  extends Pick<kvrpcpb.ClearEntriesRequest, 'startKey' | 'endKey' | 'version'>,
    Partial<Pick<kvrpcpb.ClearEntriesRequest, 'condition' | 'named'>> {
  /** A timestamp that names the deletions of this order alone. */
  readonly startTs: bigint;
  /** The schema version that the client knows by now. */
  readonly schemaVersion?: () => bigint | undefined;
  /** Resolves with whether a request that has failed is to be repeated. */
  readonly learnFrom?: (error: unknown, time: CallTime) => Promise<boolean>;
}

interface Answers {
  isOneLost: true | undefined;
}

/** Gives, for each page, the number of entries that were deleted, and the entries that its leader has left to a transaction. */
export async function* clearedPages(
  deps: ClientDependencies,
  order: ClearOrder,
  limits: CollectionCallOptions,
): AsyncGenerator<Pick<kvrpcpb.ClearEntriesResponse, 'count' | 'left'>> {
  const end = clusterKeyOf(order.endKey);
  // The lost answer may have been for more than the next page.
  const answers: Answers = { isOneLost: undefined };
  let from: Uint8Array | undefined = clusterKeyOf(order.startKey);
  while (from !== undefined && compareKeys(from, end) < 0) {
    const routed: Uint8Array = from;
    const { region, response } = await withinTime(deps, limits, (time) =>
      clearPage(deps, order, answers, routed, time),
    );
    from = response.resumeKey.length > 0 ? clusterKeyOf(successorOf(response.resumeKey)) : keyBehind(region);
    currentCall()?.noteExamined(response.count);
    yield response;
  }
}

async function clearPage(
  deps: ClientDependencies,
  order: ClearOrder,
  answers: Answers,
  from: Uint8Array,
  time: CallTime,
) {
  const { condition, endKey, named, startTs, version } = order;
  const startKey = userKeyOf(from) ?? order.startKey;
  let overrules: true | undefined;
  const build = (context: kvrpcpb.Context) => {
    const fields = {
      context,
      startKey,
      endKey,
      version,
      startTs,
      condition,
      named,
      overrules,
      isRepeated: answers.isOneLost,
    };
    return kvrpcpb.ClearEntriesRequest.create({ ...fields, indexGeneration: order.schemaVersion?.() });
  };
  const onLost = (): void => {
    answers.isOneLost = true;
  };
  const { kvClearEntries } = flotillapb.Transactions;
  const weight = weightOfRange(undefined);
  while (true) {
    const asked = deps.requests.byClusterKey('clear', from, kvClearEntries, build, time.options, onLost, weight);
    const answer = await asked.catch(async (cause: unknown) => {
      const reserved = reservationIn(cause);
      if (reserved !== undefined) overrules = await yieldToReservation(reserved, deps, time);
      else if (!(await order.learnFrom?.(cause, time))) throw cause;
    });
    if (answer === undefined) continue;
    const { errors } = answer.response;
    if (errors.length === 0) return answer;
    const refusal = errors.find(({ locked }) => locked === undefined);
    if (refusal !== undefined) throw new TransactionError('snapshotExpired', refusal.abort);
    for (const own of byTransaction(errors.flatMap(({ locked }) => locked ?? [])))
      await yieldTo(own, { start: version, primary: undefined }, deps, time);
  }
}
