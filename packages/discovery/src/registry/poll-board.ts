import { appKey } from '../instance.ts';
import type { PollRequest } from '../wire/discovery-request.ts';

/** A poll that waits for a change. */
export interface HeldPoll<Reply> {
  readonly request: PollRequest;
  readonly reply: Reply;
  readonly untilMs: number;
}

/** Held polls that differ in nothing but their poller, and so get the same answer. */
export interface PollGroup<Reply> {
  readonly key: string;
  readonly request: PollRequest;
  readonly polls: Set<HeldPoll<Reply>>;
}

/**
 * The polls that wait for a change, by the apps they are about. Equal polls are grouped when they arrive, so that a change costs little more
 * than one write for each poller. Each poll can still be released alone.
 */
export class PollBoard<Reply> {
  /** In the order of their ends, since all are held equally long. */
  readonly #held = new Map<HeldPoll<Reply>, PollGroup<Reply>>();
  readonly #groups = new Map<string, PollGroup<Reply>>();
  readonly #byApp = new Map<string, Set<PollGroup<Reply>>>();

  get size(): number {
    return this.#held.size;
  }

  /** When the poll that has waited longest is to be answered; undefined when none waits. */
  get nextEndMs(): number | undefined {
    for (const { untilMs } of this.#held.keys()) return untilMs;
    return undefined;
  }

  hold(poll: HeldPoll<Reply>): void {
    const key = groupKeyOf(poll.request);
    const group = this.#groups.get(key) ?? this.#addGroup(key, poll.request);
    group.polls.add(poll);
    this.#held.set(poll, group);
  }

  /** Takes a poll off the board; false when it was not there any more. */
  release(poll: HeldPoll<Reply>): boolean {
    const group = this.#held.get(poll);
    if (group === undefined) return false;
    this.#held.delete(poll);
    group.polls.delete(poll);
    if (group.polls.size === 0) this.#removeGroup(group);
    return true;
  }

  /** Takes off the polls for an app that a change in `zone` concerns. */
  releaseFor(env: string, appid: string, zone: string): PollGroup<Reply>[] {
    const ofApp = [...(this.#byApp.get(appKey(env, appid)) ?? [])];
    const groups = ofApp.filter(({ request }) => request.zone === '' || request.zone === zone);
    for (const group of groups) {
      this.#removeGroup(group);
      for (const poll of group.polls) this.#held.delete(poll);
    }
    return groups;
  }

  /** Takes off the polls that have waited long enough; all of them when no time is given. */
  releaseEnded(nowMs = Number.POSITIVE_INFINITY): HeldPoll<Reply>[] {
    const ended: HeldPoll<Reply>[] = [];
    for (const poll of this.#held.keys()) {
      if (poll.untilMs > nowMs) break;
      ended.push(poll);
    }
    return ended.filter((poll) => this.release(poll));
  }

  #addGroup(key: string, request: PollRequest): PollGroup<Reply> {
    const group: PollGroup<Reply> = { key, request, polls: new Set() };
    this.#groups.set(key, group);
    for (const app of keysOf(request)) this.#byApp.set(app, (this.#byApp.get(app) ?? new Set()).add(group));
    return group;
  }

  #removeGroup(group: PollGroup<Reply>): void {
    this.#groups.delete(group.key);
    for (const app of keysOf(group.request)) {
      const groups = this.#byApp.get(app);
      groups?.delete(group);
      if (groups?.size === 0) this.#byApp.delete(app);
    }
  }
}

function groupKeyOf({ env, zone, isSingle, takesDeltas, apps }: PollRequest): string {
  return JSON.stringify([env, zone, isSingle, takesDeltas, apps.map(({ appid, known }) => `${known} ${appid}`)]);
}

function keysOf({ env, apps }: PollRequest): string[] {
  return apps.map(({ appid }) => appKey(env, appid));
}
