import { flotillapb, kvrpcpb } from '@flotilla/protocol';
import { compareKeys, isKeyInRegion } from '@flotilla/region';
import { clusterKeyOf, type KeyCommit, packCommits } from '@flotilla/txn-format';
import { transactionalRange } from '../records/key-walk.ts';
import { contextOf, type RegionSteps } from '../region-steps.ts';
import type { ChangeReads } from '../watch/change-reads.ts';
import { remembers } from '../watch/watched-region.ts';
import { CommitRecall } from './commit-recall.ts';

/** Keys have at least one byte, and fewer than a record's key may have. */
const firstKey = Uint8Array.of(0);
const behindAllKeys = Buffer.alloc(10 * 1024, 0xff);

/** Serves an archive, which reads the changes of all transactional keys in the way in which a watch that catches up reads those of a collection. */
export class CommitReads {
  readonly #steps: RegionSteps;
  readonly #changes: ChangeReads;
  readonly #recall: CommitRecall;

  constructor(steps: RegionSteps, changes: ChangeReads) {
    this.#steps = steps;
    this.#changes = changes;
    this.#recall = new CommitRecall(steps);
  }

  async read(request: flotillapb.ReadCommitsRequest): Promise<flotillapb.ReadCommitsResponse> {
    const { after, context, firstAfter, logIndex, logRegionId, passLocks, upTo } = request;
    const startKey = request.startKey.length > 0 ? request.startKey : firstKey;
    const endKey = request.endKey.length > 0 ? request.endKey : behindAllKeys;
    await this.#recall.prepare(contextOf(request), after, { regionId: logRegionId, index: logIndex });
    const answer = await this.#changes.read(
      kvrpcpb.ReadChangesRequest.create({ context, startKey, endKey, after, upTo, firstAfter, passLocks }),
    );
    return flotillapb.ReadCommitsResponse.create({
      regionError: answer.regionError,
      errors: answer.errors,
      commits: packCommits(answer.changes.map(commitOf)),
      upTo: answer.upTo,
      resumeKey: answer.resumeKey,
      resumeAfter: answer.resumeAfter,
    });
  }

  /**
   * Tells of the regions that the store believes to lead, without asking their other replicas. A quiet region has no commit after `after`,
   * and its leader will make none up to `upTo`: no write is under way that a reader of `upTo` would wait for, and later ones commit beyond the
   * max read timestamp. The caller has to find out whether another store leads by now.
   */
  survey(
    leaders: readonly flotillapb.RegionStatus[],
    { after, upTo }: flotillapb.SurveyCommitsRequest,
  ): flotillapb.SurveyedRegion[] {
    const { maxReadTs } = this.#steps;
    maxReadTs.raise(upTo);
    const pending = maxReadTs.namesPendingUpTo(upTo).map((name) => clusterKeyOf(Buffer.from(name, 'latin1')));
    return leaders.flatMap((leader) => this.#surveyRegion(leader, after, pending) ?? []);
  }

  #surveyRegion(
    { commitIndex, peer, region }: flotillapb.RegionStatus,
    after: bigint,
    pending: readonly Uint8Array[],
  ): flotillapb.SurveyedRegion | undefined {
    const steps = this.#steps;
    const context = kvrpcpb.Context.create({ regionId: region?.id ?? 0, regionEpoch: region?.regionEpoch, peer });
    const seen = steps.storage.view(context);
    if (seen.type === 'refused') return undefined;
    const view = seen.value;
    const { appliedIndex = 0, term } = view;
    const progress = { region, term, appliedIndex, isApplying: commitIndex > appliedIndex };
    const { end, start } = transactionalRange(view);
    if (compareKeys(start, end) >= 0) return { ...progress, isQuiet: true };
    const { recent } = steps.knowledge.memory(view);
    recent.watchedAtMs = steps.runtime.clock.monotonicMs();
    const isUnlocked = recent.hasAllLocks && recent.locks?.size === 0;
    const isUnchanged = isUnlocked && remembers(steps, view, after) && recent.commits.latest <= after;
    const isQuiet = isUnchanged && !pending.some((key) => isKeyInRegion(key, view));
    return { ...progress, isQuiet };
  }
}

function commitOf({ commitTs, key, kind, startTs, value }: kvrpcpb.EntryChange): KeyCommit {
  return { key, value: kind === kvrpcpb.EntryChangeKind.PUT ? value : undefined, commit: commitTs, start: startTs };
}
