import { flotillapb } from '@flotilla/protocol';
import type { RaftStoreHandle } from '@flotilla/raftstore';
import type { TransactionStore } from '@flotilla/transaction/store';

/** Tells an archive of all replicas of a store at once. No region is asked anything, so that those that hibernate go on to. */
export function surveyCommits(
  store: Pick<RaftStoreHandle, 'status'>,
  transactions: TransactionStore,
  request: flotillapb.SurveyCommitsRequest,
): flotillapb.SurveyCommitsResponse {
  const replicas = store.status();
  const leaders = replicas.filter(({ role }) => role === flotillapb.RaftRole.Leader);
  return {
    led: transactions.entries.commits.survey(leaders, request),
    peerIds: replicas.map(({ peer }) => peer?.id ?? 0),
    terms: replicas.map(({ term }) => term),
  };
}
