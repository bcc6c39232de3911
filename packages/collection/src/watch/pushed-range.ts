import { flotillapb, kvrpcpb, type metapb } from '@flotilla/protocol';
import { compareKeys } from '@flotilla/region';
import type { TimerHandle } from '@flotilla/runtime';
import type { ClientDependencies } from '@flotilla/txn-client';
import { CallTime, TransactionError } from '@flotilla/txn-client';
import { earlierOf, laterOf } from '@flotilla/txn-format';
import { keyBehind } from '../entries/entry-ranges.ts';
import { boundsOf, type Span, spanOfRange } from './change-pages.ts';
import { batchOf, type ChangeBatch, sizeOf, type WatchedRanges } from './change-round.ts';
import type { FeedStreams, Subscriber, Subscription } from './feed-stream.ts';

/** The keys of one range that lie in one region, as far as the client knows. */
interface FollowedSpan extends Span {
  to: Uint8Array;
  /** Earlier subscriptions have brought all changes up to here, and this watermark. */
  upTo: bigint;
  watermark: kvrpcpb.Watermark | undefined;
  subscription: Subscription | undefined;
  /** Whether a request for a subscription is under way. */
  isAsking: boolean;
  /** Whether the span's store has no feeds, or no room in them. Such a store only tells that there is something to read. */
  isPolled: boolean;
}

interface Waiter {
  readonly woken: Promise<void>;
  resolve(): void;
  reject(error: unknown): void;
}

/** The changes that may gather before their watermark comes, or while the reader works. */
const maxPendingBytes = 16 * 1024 * 1024;
/** A reader that has not asked for this long holds only a few changes, and reads the others when it is back. */
const pausedMs = 1_000;
const maxPausedBytes = 64 * 1024;
/** When a lock has held the range back for so long, a read deals with it: soon where changes wait, and later for the lock's own change. */
const heldChangesMs = 50;
const heldMs = 250;
/** The pause between a poll and its read, in which further changes gather. */
const pollGapMs = 10;
/** A polled range is read this often, so that its place stays within the history that is kept. */
const idleReadMs = 120_000;
/** A store's notice of a subscription has this long to follow its answer. */
const noticeMs = 5_000;
const unknownRegion = 0;

/** The message of the one failure that comes without a wait, as when a node stops just while it is asked. */
export const lostStreamText = 'watch: the stream of changes was lost';

/**
 * Gathers the changes that the leaders of some ranges push, and cuts them into batches at the lowest of their watermarks. Whatever the leaders
 * leave out, and whatever a lock holds back for long, the caller reads from the regions.
 */
export class PushedRange implements Subscriber {
  readonly #deps: ClientDependencies;
  readonly #watched: WatchedRanges;
  readonly #streams: FeedStreams;
  readonly #keep: (batch: ChangeBatch) => void;
  /** Empty while the range is not followed. */
  #spans: FollowedSpan[] = [];
  /** The next batch begins after this timestamp. */
  #batchStart = 0n;
  #pending: kvrpcpb.EntryChange[] = [];
  #bytes = 0;
  /** A batch has to reach this timestamp, even if it is empty. */
  #wanted = 0n;
  #isReadDue = false;
  /** Whether a request has failed since the last batch. An empty batch then tells the watchers that the range is back. */
  #hasFailed = false;
  #askedAtMs = 0;
  #readAtMs = 0;
  #hold: { readonly timer: TimerHandle; readonly waitMs: number } | undefined;
  /** By the signals that end their watchers. With one promise for all, a quiet range would keep its ended watchers in memory. */
  readonly #waiting = new Map<AbortSignal, Waiter>();

  /** `keep` is given each batch that is cut. */
  constructor(
    deps: ClientDependencies,
    watched: WatchedRanges,
    streams: FeedStreams,
    keep: (batch: ChangeBatch) => void,
  ) {
    this.#deps = deps;
    this.#watched = watched;
    this.#streams = streams;
    this.#keep = keep;
  }

  /**
   * Takes a step towards the changes after `position`. Returns `read` if the caller has to read them. Otherwise the caller looks for a batch
   * when the promise resolves, and calls again if there is none.
   */
  advance(position: bigint, watcher: AbortSignal): 'read' | Promise<void> {
    this.#follow(position);
    if (position < this.#batchStart) return 'read';
    const upTo = this.#upTo;
    const wanted = this.#wanted > this.#batchStart ? this.#wanted : 0n;
    const hasNews = this.#pending.some(({ commitTs }) => commitTs <= upTo) || (wanted > 0n && wanted <= upTo);
    const awaitsWatermarks = !hasNews && (this.#pending.length > 0 || wanted > 0n);
    if (awaitsWatermarks && this.#spans.some(({ isPolled }) => isPolled)) this.#isReadDue = true;
    // A read begins where the watermarks have got to, since the history of a quiet range's last change may be gone.
    const isCutDue = hasNews || this.#isReadDue || (this.#hasFailed && this.#isOpen);
    if (upTo > this.#batchStart && isCutDue) return Promise.resolve(this.#cut());
    if (this.#isReadDue) return 'read';
    const latest = this.#pending.reduce((most, { commitTs }) => laterOf(most, commitTs), wanted);
    for (const span of this.#spans) if (this.#upToOf(span) < latest) span.subscription?.awaitWatermark();
    if (this.#isHeld) this.#limitHold(latest > 0n ? heldChangesMs : heldMs);
    return this.#wait(watcher);
  }

  /** Follows the range from `position` on. Returns `undefined` once each leader has answered; until then the caller waits and calls again. */
  open(position: bigint, watcher: AbortSignal): Promise<void> | undefined {
    this.#follow(position);
    return this.#isOpen ? undefined : this.#wait(watcher);
  }

  /** Has a batch cut as soon as the watermarks reach a timestamp. */
  want(upTo: bigint): void {
    this.#wanted = laterOf(this.#wanted, upTo);
    this.wake();
  }

  /** Takes in that the caller has read the changes up to a timestamp. */
  noteRead(upTo: bigint): void {
    this.#isReadDue = false;
    this.#readAtMs = this.#nowMs;
    this.#moveBatchStart(upTo);
    this.wake();
  }

  /** Ends the subscriptions. The next step begins anew. */
  close(): void {
    for (const { subscription } of this.#spans) subscription?.close();
    this.#spans = [];
    this.#pending = [];
    this.#bytes = 0;
    this.#isReadDue = false;
    this.#hold?.timer.cancel();
    this.#hold = undefined;
    this.wake();
  }

  take(change: kvrpcpb.EntryChange): void {
    if (change.commitTs <= this.#batchStart) return;
    const isPaused = this.#bytes > maxPausedBytes && this.#nowMs - this.#askedAtMs > pausedMs;
    if (this.#bytes > maxPendingBytes || isPaused) {
      if (!isPaused) this.#cut();
      this.close();
      return;
    }
    this.#pending.push(change);
    this.#bytes += sizeOf(change);
    this.wake();
  }

  miss(upTo: bigint): void {
    if (upTo <= this.#batchStart) return;
    this.#cut();
    this.#moveBatchStart(upTo);
  }

  wake(): void {
    if (this.#waiting.size === 0) return;
    this.#askedAtMs = this.#nowMs;
    for (const { resolve } of this.#waiting.values()) resolve();
    this.#waiting.clear();
  }

  /** Ends the wait of a watcher that has ended. */
  release(watcher: AbortSignal): void {
    this.#waiting.get(watcher)?.resolve();
    this.#waiting.delete(watcher);
  }

  get #nowMs(): number {
    return this.#deps.runtime.clock.monotonicMs();
  }

  /** All changes after the start of the batch and up to this timestamp are pending. */
  get #upTo(): bigint {
    const all = this.#spans.map((span) => this.#upToOf(span));
    return all.reduce(earlierOf, all[0] ?? this.#batchStart);
  }

  get #isOpen(): boolean {
    return this.#spans.every(({ isPolled, subscription }) => isPolled || subscription?.isRunning === true);
  }

  get #isHeld(): boolean {
    return this.#spans.some(({ subscription }) => subscription?.isHeld === true);
  }

  #upToOf({ subscription, upTo }: FollowedSpan): bigint {
    return laterOf(laterOf(this.#batchStart, upTo), subscription?.upTo ?? 0n);
  }

  #follow(position: bigint): void {
    this.#askedAtMs = this.#nowMs;
    if (this.#spans.length > 0) return;
    this.#batchStart = position;
    this.#readAtMs = this.#askedAtMs;
    this.#spans = this.#watched.ranges.map((range) => spanOf(spanOfRange(range), position, undefined));
  }

  #cut(): void {
    const upTo = this.#upTo;
    if (upTo <= this.#batchStart) return;
    const changes = this.#pending.filter(({ commitTs }) => commitTs <= upTo);
    this.#keep(batchOf(changes, this.#batchStart, upTo, true));
    this.#moveBatchStart(upTo);
  }

  #moveBatchStart(start: bigint): void {
    if (start <= this.#batchStart) return;
    this.#batchStart = start;
    this.#hasFailed = false;
    this.#pending = this.#pending.filter(({ commitTs }) => commitTs > start);
    this.#bytes = this.#pending.reduce((sum, change) => sum + sizeOf(change), 0);
    this.#hold?.timer.cancel();
    this.#hold = undefined;
  }

  #limitHold(waitMs: number): void {
    if (this.#hold !== undefined && this.#hold.waitMs <= waitMs) return;
    this.#hold?.timer.cancel();
    const timer = this.#deps.runtime.timers.after(waitMs, () => {
      this.#hold = undefined;
      this.#isReadDue ||= this.#isHeld;
      this.wake();
    });
    this.#hold = { timer, waitMs };
  }

  /** Asks for the subscriptions that are missing, and waits for news. Rejects with the failure of such a request. */
  #wait(watcher: AbortSignal): Promise<void> {
    for (const span of this.#spans) {
      if (span.isAsking || span.subscription?.isEnded === false) continue;
      span.isAsking = true;
      void this.#ask(span)
        .catch((error: unknown) => {
          this.#leave(span);
          if (!this.#spans.includes(span)) return;
          this.#hasFailed = true;
          for (const { reject } of this.#waiting.values()) reject(error);
        })
        .then(() => {
          span.isAsking = false;
          this.wake();
        });
    }
    const waiter = this.#waiting.getOrInsertComputed(watcher, () => newWaiter());
    return waiter.woken;
  }

  async #ask(span: FollowedSpan): Promise<void> {
    const { historyStart, maxWaitMs, requests, runtime, timestamps } = this.#deps;
    const time = new CallTime(this.#deps);
    const unique = await this.#streams.uniqueTimestamp(() => time.timestamp(timestamps));
    const build = (context: kvrpcpb.Context, region: metapb.Region) => {
      // Ends the retries of a span that is no longer followed.
      if (!this.#spans.includes(span)) throw new TransactionError('cancelled', 'the watch has ended');
      this.#leave(span);
      this.#fit(span, region);
      span.subscription = this.#streams.add(context.peer?.storeId ?? 0, this, unique);
      const { id, stream } = span.subscription;
      const { logIndex = 0, regionId = 0 } = span.watermark ?? {};
      return kvrpcpb.AwaitChangeRequest.create({
        context,
        ...boundsOf(span),
        after: this.#upToOf(span),
        waitMs: span.isPolled ? maxWaitMs : 0,
        subscription: { feed: stream.name, id, regionId, logIndex, withPrevious: this.#watched.withPrevious },
      });
    };
    this.miss(await time.waitFor("the scheduler's safe point", historyStart));
    const { kvAwaitChange } = flotillapb.Transactions;
    const send = () => requests.byClusterKey('watch', span.from, kvAwaitChange, build, time.options);
    // A poll waits in the store, and would keep its turn all that time.
    const { response } = await (span.isPolled ? send() : this.#withPermit(span, time, send));
    if (span.subscription === undefined) return;
    span.isPolled = response.isSubscribed !== true;
    if (!span.isPolled) return this.#awaitNotice(span.subscription);
    this.#leave(span);
    if (response.latest <= this.#batchStart && !this.#hasFailed && this.#nowMs - this.#readAtMs < idleReadMs) return;
    await runtime.timers.sleep(pollGapMs);
    this.#isReadDue ||= this.#spans.includes(span);
  }

  async #withPermit<Answer>({ from }: FollowedSpan, time: CallTime, send: () => Promise<Answer>): Promise<Answer> {
    const { requests } = this.#deps;
    const { subscribing } = this.#streams;
    // The request itself reports why a region cannot be found.
    const lookUp = () => time.waitFor('its region', () => requests.regionOf(from)).catch(() => undefined);
    const regionId =
      requests.leaderOf({ clusterKey: from })?.regionId ?? (await subscribing.run(unknownRegion, lookUp))?.id;
    return subscribing.run(regionId ?? unknownRegion, send);
  }

  async #awaitNotice(subscription: Subscription): Promise<void> {
    subscription.stream.open();
    if (await subscription.begins(this.#deps.runtime.timers, noticeMs)) return;
    throw new TransactionError('unavailable', lostStreamText);
  }

  /** Ends a span's subscription, and keeps how far it has got. */
  #leave(span: FollowedSpan): void {
    span.upTo = this.#upToOf(span);
    span.watermark = span.subscription?.watermarkUpTo(span.upTo) ?? span.watermark;
    span.subscription?.close();
    span.subscription = undefined;
  }

  /** Makes a span end where its region does: after a merge it takes its neighbours in, and after a split it leaves the rest to a new span. */
  #fit(span: FollowedSpan, region: metapb.Region): void {
    const end = keyBehind(region);
    const isBeyond = (key: Uint8Array): boolean => end !== undefined && compareKeys(key, end) > 0;
    const next = this.#spans.indexOf(span) + 1;
    for (let other = this.#spans[next]; other?.range === span.range && !isBeyond(other.to); other = this.#spans[next]) {
      this.#leave(other);
      this.#spans.splice(next, 1);
      span.to = other.to;
      span.upTo = earlierOf(span.upTo, other.upTo);
      span.watermark = undefined;
    }
    if (end === undefined || !isBeyond(span.to)) return;
    this.#spans.splice(next, 0, spanOf({ ...span, from: end }, span.upTo, span.watermark));
    span.to = end;
    this.wake();
  }
}

function spanOf({ from, range, to }: Span, upTo: bigint, watermark: kvrpcpb.Watermark | undefined): FollowedSpan {
  return { range, from, to, upTo, watermark, subscription: undefined, isAsking: false, isPolled: false };
}

function newWaiter(): Waiter {
  let [resolve, reject] = [(): void => {}, (_error: unknown): void => {}];
  const woken = new Promise<void>((...settle) => {
    [resolve, reject] = settle;
  });
  return { woken, resolve, reject };
}
