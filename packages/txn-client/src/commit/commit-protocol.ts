import type { ClientDependencies } from '../client/client-dependencies.ts';
import type { CommitPlan } from './prewriter.ts';

/** How a transaction commits. */
export interface CommitProtocol {
  /** Committed by one request, if that still holds all keys, and all reads that are checked, when it is sent. */
  readonly mayCommitAtOnce: boolean;
  /** Committed once all keys are locked. */
  readonly isAsync: boolean;
  /**
   * What the commit timestamp has to lie after: a fresh timestamp that the leader or the client fetches, or the start. Readers may push a
   * commit that has such a bound, and have to wait for one that has none.
   */
  readonly after: 'leaderTimestamp' | 'clientTimestamp' | 'start' | 'nothing';
}

/** Who checks what a transaction has read: the leader of a region that has all of it, or the client between the locks and the commit. */
export type ReadChecker = 'nobody' | 'leader' | 'client';

/**
 * Chooses the protocol of a commit. Stores compute the commit timestamp if the keys are few or fit into one request, and the client checks nothing
 * between the locks and the commit. For its lower bound, the first row that fits counts.
 *
 * | case                                       | after                          | because                                                    |
 * | ------------------------------------------ | ------------------------------ | ---------------------------------------------------------- |
 * | the writes rest on preconditions or nothing | the leader's timestamp         | a store that would ignore preconditions refuses that        |
 * | the leader applies patches                 | the start                      | it fetches the commit timestamp once it has the keys       |
 * | a run under a reservation checks its reads       | nothing                        | each push by a reader would repeat the check               |
 * | the leader checks the reads                | the start                      | it fetches the commit timestamp, or else only locks        |
 * | not computed                               | the start                      | the client fetches the commit timestamp after the locks    |
 * | the start was given out just now           | the start                      | nobody can tell whether a later snapshot came first        |
 * | otherwise                                  | the leader's, or the client's  | a snapshot from before the call must not see the commit    |
 */
export function commitProtocolOf(
  { reservation, mutations, patches, restsOn }: CommitPlan,
  { checker, requests }: { readonly checker: ReadChecker; readonly requests: number },
  { config, leaderTimestamps, timestamps }: ClientDependencies,
): CommitProtocol {
  const isChecked = checker !== 'nobody';
  const keyBytes = mutations.reduce((sum, { mutation }) => sum + mutation.key.length, 0);
  const hasPatches = patches?.areSent === true;
  const areFew = mutations.length <= config.maxAsyncCommitKeys && keyBytes <= config.maxAsyncCommitBytes;
  const isAsync = !isChecked && !hasPatches && areFew;
  const mayCommitAtOnce = checker !== 'client' && config.onePhaseCommit && requests === 1;
  const protocol = (after: CommitProtocol['after']): CommitProtocol => ({ isAsync, mayCommitAtOnce, after });
  if (restsOn === 'preconditions' || restsOn === 'noSnapshot') return protocol('leaderTimestamp');
  if (hasPatches) return protocol('start');
  if (reservation !== undefined && isChecked) return protocol('nothing');
  if (checker === 'leader') return protocol('start');
  if (!(isAsync || mayCommitAtOnce) || restsOn === 'freshSnapshot') return protocol('start');
  return protocol(leaderTimestamps.areOffered && !timestamps.isAtHand ? 'leaderTimestamp' : 'clientTimestamp');
}
