import type { kvrpcpb } from '@flotilla/protocol';
import { isKeyInRegion, keyText } from '@flotilla/region';
import { nextTurn } from '@flotilla/runtime';
import { pooledUserKeyOf } from '@flotilla/txn-format';
import type { RecentChange } from '../commits/earliest-changes.ts';
import type { RecentChanges } from '../commits/recent-changes.ts';
import type { RegionSteps } from '../region-steps.ts';
import type { RegionView } from '../region-storage.ts';
import type { Beginning } from '../watch/backlogs.ts';
import { beginWatching, remembers, watchedView } from '../watch/watched-region.ts';

type LogPosition = Beginning['logPosition'];

/**
 * Fills a leader's commit list with the commits that an archive has not read yet, which the raft log names. Otherwise each election,
 * split and restart would cost the archive a pass over the region, and make it fall behind meanwhile.
 */
export class CommitRecall {
  readonly #steps: RegionSteps;
  /** The latest attempt of each leader. One that has failed is not repeated for each request of the pass that follows. */
  readonly #attempts = new WeakMap<RecentChanges, { readonly after: bigint; readonly ended: Promise<void> }>();

  constructor(steps: RegionSteps) {
    this.#steps = steps;
  }

  /** Makes the leader remember the commits after `after`, if it can. All of them lie behind `position`. */
  async prepare(context: kvrpcpb.Context, after: bigint, position: LogPosition): Promise<void> {
    const steps = this.#steps;
    if (position.regionId === 0 || steps.limits.backlogLogBytes === 0) return;
    await beginWatching(steps, context);
    const view = watchedView(steps, context);
    if (view.type === 'refused' || !steps.knowledge.knowsReads(view.value) || remembers(steps, view.value, after))
      return;
    const { recent } = steps.knowledge.memory(view.value);
    let attempt = this.#attempts.get(recent);
    if (attempt?.after !== after) {
      const names = namesInLog(view.value, position, steps.limits.backlogLogBytes);
      attempt = { after, ended: names === undefined ? Promise.resolve() : this.#recall(context, recent, after, names) };
      this.#attempts.set(recent, attempt);
    }
    await attempt.ended;
  }

  async #recall(context: kvrpcpb.Context, recent: RecentChanges, after: bigint, names: string[]): Promise<void> {
    const steps = this.#steps;
    const { forgottenUpTo } = recent.commits;
    // The list may have dropped commits that are in the log, and not yet in the records.
    await steps.latches.allReleased();
    const found: RecentChange[] = [];
    while (names.length > 0) {
      await nextTurn(steps.runtime.timers);
      const view = watchedView(steps, context);
      if (view.type === 'refused' || steps.knowledge.memory(view.value).recent !== recent) return;
      const scope = steps.scopeOf(view.value);
      if (after < scope.safePoint) return;
      for (const name of names.splice(-steps.limits.changesPerRead)) {
        const versions = scope.records(Buffer.from(name, 'latin1'), name).versionsAfter(after);
        for (const { at } of versions) found.push({ name, commit: at });
      }
    }
    if (recent.commits.forgottenUpTo !== forgottenUpTo) return;
    steps.hits.logBacklogs += 1;
    recent.recall(after, found);
  }
}

/** At least the keys of the region that were written behind a position; `undefined` if the log does not tell. */
function namesInLog(view: RegionView, position: LogPosition, maxBytes: number): string[] | undefined {
  const keys = view.keysWrittenSince?.(view.regionId, position, maxBytes);
  if (keys === undefined) return undefined;
  const names = new Set<string>();
  for (const key of keys) {
    const userKey = isKeyInRegion(key, view) ? pooledUserKeyOf(key) : undefined;
    if (userKey !== undefined) names.add(keyText(userKey));
  }
  return [...names];
}
