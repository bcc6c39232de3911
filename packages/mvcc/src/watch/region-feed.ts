// A leader pushes a region's changes in rounds. A round establishes a watermark (`../watermark-round.ts`), and then sends the commits since the
// last round, and the watermark. An open lock holds the subscriptions of its key back at the lock's start.
//
// A client whose range spans regions needs the watermarks of all of them. It gets a commit ahead of the round, so that it can ask the other
// regions meanwhile.
//
// Writes that concern no subscription cause no round of their own, and a region without writes has none that would keep it awake.
import { DamageError } from '@flotilla/engine';
import { errorpb, type kvrpcpb } from '@flotilla/protocol';
import { entriesEnd, entriesPrefix } from '@flotilla/region';
import { assert, type TimerHandle } from '@flotilla/runtime';
import { laterOf, userKeyOf } from '@flotilla/txn-format';
import type { RecentChange } from '../commits/earliest-changes.ts';
import { IntervalTree } from '../commits/interval-tree.ts';
import type { RecentChanges } from '../commits/recent-changes.ts';
import type { EntryEvent } from '../records/record-changes.ts';
import type { RegionSteps } from '../region-steps.ts';
import type { RegionOutcome, RegionView } from '../region-storage.ts';
import type { RequestScope } from '../request-scope.ts';
import { establishWatermark, noTimestamp } from '../watermark-round.ts';
import { Backlogs, type Beginning } from './backlogs.ts';
import { changeOf } from './change-page.ts';
import type { ClientFeed } from './client-feed.ts';
import { beginWatching, watchedView } from './watched-region.ts';

/** A client's interest in a range of one region. */
export interface Subscription extends Beginning {
  readonly id: number;
  readonly client: ClientFeed;
  /** Hears that the subscription has begun. */
  readonly begin: () => void;
  /** Ends the subscription, and removes it from its region's feed. */
  readonly end: (error: errorpb.Error) => void;
}

/** A client that has subscriptions in the region. */
interface Member {
  subscriptions: number;
  /** The latest commit that the client was told of. */
  latest: bigint;
  /** The client gets the watermarks of the rounds up to this one. */
  awaitedRound: number;
  /** When the client got its last watermark, and that watermark's position in the log. */
  markedAtMs: number;
  logIndex: number;
  /** Whether the client has ever asked for a watermark, which shows that it watches other regions together with this one. */
  spansRegions: boolean;
}

/** The least pause between rounds. The commits of that time share a timestamp, a quorum's answer and a message. */
const gapMs = 4;
/** A round follows this long after a write that concerns no subscription, which keeps their positions in the log fresh, and after a lock. */
const quietGapMs = 200;
/** A client whose subscriptions have no changes gets a watermark at most this often. */
const quietWatermarkMs = 500;
/** A region without writes has a round this often, so that its watches stay within the history that is kept. */
const idleGapMs = 120_000;
/** More commits than these gather only while a round hangs. */
const maxCommits = 262_144;

const busy = (reason: string) =>
  errorpb.Error.create({ message: reason, serverIsBusy: errorpb.ServerIsBusy.create({ reason }) });
const leaderChanged = busy('the leader has begun anew');

/** The subscriptions of a region, for one term and one version. */
export class RegionFeed {
  /** Names this feed in messages. */
  readonly source: number;
  readonly #steps: RegionSteps;
  readonly #context: kvrpcpb.Context;
  readonly #recent: RecentChanges;
  readonly #onEmpty: () => void;
  readonly #ranges = new IntervalTree<Subscription>();
  /** The subscriptions that have begun, each with the function that removes its range. */
  readonly #begun = new Map<Subscription, () => void>();
  readonly #joining = new Set<Subscription>();
  /** Invariant: exactly the clients of the subscriptions that have begun. */
  readonly #members = new Map<ClientFeed, Member>();
  /** The commits for the next round. */
  #commits: RecentChange[] = [];
  /** The number of the latest round that has begun. */
  #round = 0;
  /** The latest watermark's position in the log. */
  #logIndex = 0;
  #isRunning = false;
  /** Whether the round under way has yet to send its commits, and so will deal with each write that ends now. */
  #isGathering = false;
  /** Whether commits were sent ahead since the last round. Once is enough to make clients ask. */
  #hasSentAhead = false;
  /** Whether the next round is wanted at once, or after `quietGapMs`. */
  #due: 'soon' | 'later' | undefined;
  #timer: TimerHandle | undefined;
  #restUntilMs = Number.NEGATIVE_INFINITY;

  constructor(
    source: number,
    steps: RegionSteps,
    context: kvrpcpb.Context,
    recent: RecentChanges,
    onEmpty: () => void,
  ) {
    this.source = source;
    this.#steps = steps;
    this.#context = context;
    this.#recent = recent;
    this.#onEmpty = onEmpty;
    recent.feed = this;
  }

  /** The subscription begins at the end of a round. */
  add(subscription: Subscription): void {
    this.#joining.add(subscription);
    this.#plan('soon');
  }

  remove(subscription: Subscription): void {
    const { client } = subscription;
    this.#joining.delete(subscription);
    this.#begun.get(subscription)?.();
    if (this.#begun.delete(subscription)) {
      const member = this.#memberOf(client);
      member.subscriptions -= 1;
      if (member.subscriptions === 0) this.#members.delete(client);
      client.addEnd(subscription.id);
    }
    if (!this.#isEmpty) return;
    this.#timer?.cancel();
    this.#recent.feed = undefined;
    this.#recent.watchedAtMs = this.#nowMs;
    this.#onEmpty();
  }

  /** Takes in a write that is being proposed. A round that begins now is confirmed while the write is replicated. */
  foresee(events: readonly EntryEvent[]): void {
    if (this.#isRunning || this.#due === 'soon') return;
    if (events.some(({ name, type }) => type === 'changed' && this.#ranges.at(name).length > 0)) this.#plan('soon');
  }

  /** Takes in a write that has ended, whatever its outcome: the records decide. */
  hear(events: readonly EntryEvent[]): void {
    let isWatched = false;
    for (const event of events) {
      const subscriptions = event.type === 'locked' ? [] : this.#ranges.at(event.name);
      if (subscriptions.length === 0) continue;
      if (event.type === 'changed') {
        this.#commits.push(event);
        if (!this.#hasSentAhead && subscriptions.some(({ client }) => this.#members.get(client)?.spansRegions))
          void this.#sendAhead();
      }
      isWatched = true;
    }
    if (!isWatched) this.#plan('later');
    else if (!this.#isGathering) this.#plan('soon');
    if (this.#commits.length > maxCommits) this.#end(noTimestamp);
  }

  /** Sends a client a watermark that is later than this moment. */
  want(client: ClientFeed): void {
    const member = this.#members.get(client);
    if (member === undefined) return;
    member.spansRegions = true;
    member.awaitedRound = this.#round + 1;
    this.#plan('soon');
  }

  /** Ends the subscriptions if the region has another term, leader or range. */
  review(): void {
    const view = this.#own(this.#steps.storage.view(this.#context));
    if (view.type === 'refused') {
      this.#end(view.error);
      return;
    }
    // Writes to other keys than entries fill the log too. The one entry that compacts it before the region hibernates does not count.
    const hasLogGrown = (view.value.appliedIndex ?? 0) > this.#logIndex + 1;
    if (hasLogGrown || this.#nowMs - this.#restUntilMs > idleGapMs) this.#plan('later');
  }

  get #isEmpty(): boolean {
    return this.#begun.size === 0 && this.#joining.size === 0;
  }

  get #nowMs(): number {
    return this.#steps.runtime.clock.monotonicMs();
  }

  #memberOf(client: ClientFeed): Member {
    const member = this.#members.get(client);
    assert(member !== undefined, 'the client of a subscription that has begun is a member');
    return member;
  }

  #end(error: errorpb.Error): void {
    for (const subscription of [...this.#joining, ...this.#begun.keys()]) subscription.end(error);
  }

  #own(view: RegionOutcome<RegionView>): RegionOutcome<RegionView> {
    if (view.type === 'refused' || this.#steps.knowledge.memory(view.value).recent === this.#recent) return view;
    return { type: 'refused', error: leaderChanged };
  }

  #plan(due: 'soon' | 'later'): void {
    if (this.#due === due || this.#due === 'soon') return;
    this.#due = due;
    if (!this.#isRunning) this.#schedule();
  }

  #schedule(): void {
    const { timers } = this.#steps.runtime;
    this.#timer?.cancel();
    if (this.#due === undefined || this.#isEmpty) return;
    const waitMs = Math.max(this.#restUntilMs - this.#nowMs, this.#due === 'soon' ? 0 : quietGapMs);
    if (waitMs > 0) this.#timer = timers.after(waitMs, () => void this.#run());
    else void this.#run();
  }

  /** Never rejects. */
  async #run(): Promise<void> {
    this.#isRunning = true;
    // The rest of this turn's writes and subscriptions join the round.
    await Promise.resolve();
    this.#due = undefined;
    this.#round += 1;
    this.#isGathering = true;
    const error = await this.#establish().catch((cause: unknown) => this.#failure(cause));
    this.#isRunning = false;
    this.#hasSentAhead = false;
    if (error === undefined) this.#schedule();
    else this.#end(error);
  }

  /** Commits are applied, so they need no quorum. A client hands none on before its watermark. Never rejects. */
  async #sendAhead(): Promise<void> {
    this.#hasSentAhead = true;
    // The leader's memory has the write by then.
    await Promise.resolve();
    const view = this.#own(watchedView(this.#steps, this.#context));
    if (view.type === 'refused') return;
    try {
      this.#pushCommits(this.#steps.scopeOf(view.value), this.#round + 1);
    } catch (cause) {
      this.#end(this.#failure(cause));
    }
    for (const [client, { spansRegions }] of this.#members) if (spansRegions) client.send();
  }

  #failure(cause: unknown): errorpb.Error {
    this.#steps.runtime.logger.error('a round of a change feed failed', { regionId: this.#context.regionId, cause });
    return leaderChanged;
  }

  async #establish(): Promise<errorpb.Error | undefined> {
    const steps = this.#steps;
    const context = this.#context;
    if (!this.#recent.hasAllLocks) await beginWatching(steps, context);
    const before = this.#own(watchedView(steps, context));
    if (before.type === 'refused') return before.error;
    // Taken before the timestamp, since a commit beyond a timestamp is proposed after that timestamp was given out.
    const { appliedIndex: logIndex = 0, endKey, startKey } = before.value;
    const range = { startKey: userKeyOf(startKey) ?? entriesPrefix, endKey: userKeyOf(endKey) ?? entriesEnd };
    const established = await establishWatermark(steps, context, range);
    this.#isGathering = false;
    if (established.type === 'refused') return established.error;
    const upTo = established.value;
    const view = this.#own(watchedView(steps, context));
    if (view.type === 'refused') return view.error;
    const beganMs = this.#nowMs;
    const scope = steps.scopeOf(view.value);
    this.#pushCommits(scope, this.#round);
    this.#begin(new Backlogs(steps, view.value, scope), upTo);
    this.#pushWatermarks({ source: this.source, upTo, held: [], regionId: context.regionId, logIndex }, scope);
    this.#logIndex = logIndex;
    // Rounds that hold up the thread take half of its time at most.
    this.#restUntilMs = this.#nowMs + Math.max(gapMs, this.#nowMs - beganMs);
    return undefined;
  }

  /** The clients of the commits get the watermarks up to that of `round`. */
  #pushCommits(scope: RequestScope, round: number): void {
    for (const recent of this.#commits.splice(0)) {
      const subscriptions = this.#ranges.at(recent.name);
      for (const withPrevious of [false, true]) {
        const alike = subscriptions.filter((subscription) => subscription.withPrevious === withPrevious);
        if (alike.length > 0) this.#pushCommit(scope, round, recent, alike, withPrevious);
      }
    }
  }

  /** The subscriptions share one change. */
  #pushCommit(
    scope: RequestScope,
    round: number,
    { commit, name }: RecentChange,
    subscriptions: readonly Subscription[],
    withPrevious: boolean,
  ): void {
    const { hits } = this.#steps;
    const isWanted = commit > scope.safePoint && subscriptions.some(({ client }) => client.hasRoom);
    const change = isWanted ? readChange(scope, name, commit, withPrevious) : 'unread';
    if (change === undefined) return;
    for (const { client, id } of subscriptions) {
      this.#concern(client, commit, round);
      if (change !== 'unread' && client.addChange(id, change)) hits.fedChanges += 1;
      else {
        hits.feedGaps += 1;
        client.addNotice(id, this.source, commit);
      }
    }
  }

  #begin(backlogs: Backlogs, upTo: bigint): void {
    for (const subscription of [...this.#joining].sort(
      (one, other) => one.logPosition.index - other.logPosition.index,
    )) {
      const { client, id, range } = subscription;
      const member = this.#members.get(client) ?? {
        subscriptions: 0,
        latest: 0n,
        awaitedRound: 0,
        markedAtMs: 0,
        logIndex: 0,
        spansRegions: false,
      };
      member.subscriptions += 1;
      this.#members.set(client, member);
      this.#joining.delete(subscription);
      this.#begun.set(subscription, this.#ranges.add(range, subscription));
      this.#concern(client, 0n);
      const isWhole = backlogs.find(subscription, (change) => {
        this.#concern(client, change.commitTs);
        return client.addChange(id, change);
      });
      client.addNotice(id, this.source, isWhole ? 0n : laterOf(upTo, this.#recent.commits.latest));
      subscription.begin();
      if (backlogs.isSpent) break;
    }
    if (this.#joining.size > 0) this.#plan('soon');
  }

  /** Has the rounds up to `round` send their watermarks to a client, and further rounds until one reaches the commit. */
  #concern(client: ClientFeed, commit: bigint, round = this.#round): void {
    const member = this.#memberOf(client);
    member.latest = laterOf(member.latest, commit);
    member.awaitedRound = Math.max(member.awaitedRound, round);
  }

  #pushWatermarks(watermark: kvrpcpb.Watermark, scope: RequestScope): void {
    const nowMs = this.#nowMs;
    const held = new Map<ClientFeed, kvrpcpb.HeldSubscription[]>();
    for (const [{ client, id }, upTo] of this.#heldBack(watermark.upTo, scope)) {
      if (held.get(client)?.push({ id, upTo }) === undefined) held.set(client, [{ id, upTo }]);
    }
    for (const [client, member] of this.#members) {
      const isUnfinished = held.has(client) || member.latest > watermark.upTo;
      if (isUnfinished) member.awaitedRound = this.#round + 1;
      if (member.awaitedRound < this.#round && nowMs - member.markedAtMs < quietWatermarkMs) {
        if (member.logIndex < watermark.logIndex) this.#plan('later');
        continue;
      }
      member.markedAtMs = nowMs;
      member.logIndex = watermark.logIndex;
      client.addWatermark({ ...watermark, held: held.get(client) ?? [] });
      if (isUnfinished) this.#plan(member.latest > watermark.upTo ? 'soon' : 'later');
    }
  }

  /** The subscriptions that open locks keep below a timestamp, each with the timestamp up to which it is complete. */
  #heldBack(upTo: bigint, scope: RequestScope): Map<Subscription, bigint> {
    const held = new Map<Subscription, bigint>();
    const { hasAllLocks, locks } = this.#recent;
    assert(hasAllLocks && locks !== undefined, 'a watermark is sent only while the leader knows all open locks');
    for (const [name, start] of locks) {
      const subscriptions = this.#ranges.at(name).filter((one) => start < (held.get(one) ?? upTo));
      if (subscriptions.length === 0) continue;
      // The records of a latched key may show a commit that this feed has not heard of yet.
      if (!this.#steps.latches.isHeld(name) && !mayBeLocked(scope, name)) locks.delete(name);
      else for (const subscription of subscriptions) held.set(subscription, start);
    }
    return held;
  }
}

/** `undefined` for a write that took no effect. A damaged record stays `unread`, and the watch's own read reports the damage. */
function readChange(
  scope: RequestScope,
  name: string,
  commit: bigint,
  withPrevious: boolean,
): kvrpcpb.EntryChange | 'unread' | undefined {
  try {
    const records = scope.records(Buffer.from(name, 'latin1'), name);
    return changeOf(records, commit, records.writeAt(commit), withPrevious);
  } catch (error) {
    if (error instanceof DamageError) return 'unread';
    throw error;
  }
}

function mayBeLocked(scope: RequestScope, name: string): boolean {
  try {
    const kind = scope.records(Buffer.from(name, 'latin1'), name).lock?.kind;
    return kind === 'put' || kind === 'delete';
  } catch (error) {
    if (error instanceof DamageError) return true;
    throw error;
  }
}
