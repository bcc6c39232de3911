import { DamageError } from '@flotilla/engine';
import type { kvrpcpb } from '@flotilla/protocol';
import { keyText } from '@flotilla/region';
import { firstWhere } from '@flotilla/runtime';
import { holdsKey, userKeyOf } from '@flotilla/txn-format';
import type { NameRange } from '../commits/earliest-changes.ts';
import type { RegionSteps } from '../region-steps.ts';
import type { RegionView } from '../region-storage.ts';
import type { RequestScope } from '../request-scope.ts';
import { changeOf } from './change-page.ts';
import { remembers } from './watched-region.ts';

/** Where a subscription begins. */
export interface Beginning {
  readonly range: NameRange;
  readonly after: bigint;
  /** Whether its changes have the values that they replaced. */
  readonly withPrevious: boolean;
  /** The commits after `after` lie behind this entry of a region's log; the region's id is 0 if no entry is known. */
  readonly logPosition: { readonly regionId: number; readonly index: number };
}

/** A turn reads the logs this often at most. */
const maxLogReads = 4;

/**
 * Finds, within one turn, the changes that subscriptions have missed before they begin. It reads only keys that may have changed: those that
 * the leader remembers, or after an election or a split those that the raft log names. So neither costs a pass over the region.
 */
export class Backlogs {
  readonly #steps: RegionSteps;
  readonly #view: RegionView;
  readonly #scope: RequestScope;
  readonly #logs: { readonly logPosition: Beginning['logPosition']; readonly names: readonly string[] | undefined }[] =
    [];
  #spent = 0;

  constructor(steps: RegionSteps, view: RegionView, scope: RequestScope) {
    this.#steps = steps;
    this.#view = view;
    this.#scope = scope;
  }

  /** Whether further subscriptions have to wait for another turn. */
  get isSpent(): boolean {
    return this.#spent >= this.#steps.limits.backlogRecords || this.#logs.length >= maxLogReads;
  }

  /** Gives all missed changes to `take`, which returns whether it has room. Returns false if the watch has to read them itself. */
  find(beginning: Beginning, take: (change: kvrpcpb.EntryChange) => boolean): boolean {
    const { after, withPrevious } = beginning;
    const limit = this.#spent + this.#steps.limits.backlogRecords;
    this.#spent += 1;
    try {
      const names = this.#namesOf(beginning, limit);
      for (const name of names ?? []) {
        if (after < this.#scope.safePoint || ++this.#spent > limit) return false;
        const key = Buffer.from(name, 'latin1');
        // A range may reach beyond the region, and the log from before a split has the keys of the other parts too.
        if (!holdsKey(this.#view, key)) continue;
        const records = this.#scope.records(key, name);
        for (const { at, write } of records.versionsAfter(after)) {
          const change = changeOf(records, at, write, withPrevious);
          if (++this.#spent > limit || (change !== undefined && !take(change))) return false;
        }
      }
      return names !== undefined;
    } catch (error) {
      // The watch's own read reports the damage.
      if (error instanceof DamageError) return false;
      throw error;
    }
  }

  /** At least the keys that have changed; `undefined` if they are not known. */
  #namesOf({ after, logPosition, range }: Beginning, limit: number): Iterable<string> | undefined {
    const steps = this.#steps;
    if (remembers(steps, this.#view, after)) {
      const names = new Set<string>();
      for (const { name } of steps.knowledge.memory(this.#view).recent.commits.after(after, range)) {
        if (++this.#spent > limit) return undefined;
        names.add(name);
      }
      return names;
    }
    if (range.to === `${range.from}\0`) return [range.from];
    const names =
      logPosition.regionId === 0 || steps.limits.backlogLogBytes === 0 ? undefined : this.#namesInLog(logPosition);
    if (names === undefined) return undefined;
    steps.hits.logBacklogs += 1;
    const positionOf = (name: string): number => firstWhere(0, names.length, (at) => (names[at] as string) >= name);
    return names.slice(positionOf(range.from), positionOf(range.to));
  }

  /** The sorted names of the keys that were written behind a position of the log. A read from an earlier position serves too. */
  #namesInLog(logPosition: Beginning['logPosition']): readonly string[] | undefined {
    const known = this.#logs.find(({ names, logPosition: { index, regionId } }) => {
      return (
        regionId === logPosition.regionId &&
        (names === undefined ? index >= logPosition.index : index <= logPosition.index)
      );
    });
    if (known !== undefined) return known.names;
    const keys = this.#view.keysWrittenSince?.(this.#view.regionId, logPosition, this.#steps.limits.backlogLogBytes);
    const names = keys && [...new Set(keys.flatMap((key) => userKeyOf(key) ?? []).map(keyText))].sort();
    this.#logs.push({ logPosition, names });
    return names;
  }
}
