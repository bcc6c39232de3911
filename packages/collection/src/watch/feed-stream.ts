import type { StoreChannels, StoreStream } from '@flotilla/client';
import { flotillapb, kvrpcpb } from '@flotilla/protocol';
import { Semaphore, type TimerHandle, type Timers } from '@flotilla/runtime';
import { laterOf } from '@flotilla/txn-format';

/** The requests for subscriptions that a client has under way for one region. */
const maxRequestsPerRegion = 64;

/** Hears what a store says about one subscription. */
export interface Subscriber {
  take(change: kvrpcpb.EntryChange): void;
  /** Changes up to a timestamp may be missing. Called before the subscription's watermark passes them. */
  miss(upTo: bigint): void;
  /** The subscription has begun or ended, a lock holds it back or no longer does, or an awaited watermark has come. */
  wake(): void;
}

/** A region at one leader, as a stream knows it. */
interface Source {
  readonly id: number;
  subscriptions: number;
  /** The latest watermarks, oldest first, and how many there have been. */
  readonly watermarks: kvrpcpb.Watermark[];
  count: number;
  held: Set<Subscription>;
  /** The subscriptions that wait for the next watermark. */
  readonly waiting: Set<Subscription>;
  isWanted: boolean;
}

/** A subscription that locks hold back resumes from an earlier watermark than the latest. */
const keptWatermarks = 128;
/** A store sends a message every second. Silence is counted in ticks, so that a pause of this process is not blamed on the store. */
const tickMs = 500;
const silentTicks = 5;
const maxSteeredIds = 4_096;
const steerTimeoutMs = 2_000;

/** A range of one region whose changes a store pushes. */
export class Subscription {
  readonly id: number;
  readonly stream: FeedStream;
  readonly subscriber: Subscriber;
  /** Set once the subscription has begun. */
  source: Source | undefined;
  isEnded = false;
  /** Called when the subscription begins or ends. */
  onSettled: (() => void) | undefined;
  /** The latest commit that has come. The store sends watermarks until one reaches it. */
  latest = 0n;
  /** The source's watermarks count for this subscription once the source has had more than these. */
  #countedAfter = Number.POSITIVE_INFINITY;
  #upTo = 0n;

  constructor(id: number, stream: FeedStream, subscriber: Subscriber) {
    this.id = id;
    this.stream = stream;
    this.subscriber = subscriber;
  }

  /** All changes up to this timestamp have come, apart from those that the subscriber was told are missing. */
  get upTo(): bigint {
    const { source } = this;
    if (source === undefined || source.count <= this.#countedAfter) return this.#upTo;
    return laterOf(this.#upTo, (source.watermarks.at(-1) as kvrpcpb.Watermark).upTo);
  }

  get isRunning(): boolean {
    return this.source !== undefined && !this.isEnded;
  }

  get isHeld(): boolean {
    return !this.isEnded && this.source?.held.has(this) === true;
  }

  /** The latest watermark that is not later than a timestamp, which tells the next leader where in the log to look. */
  watermarkUpTo(timestamp: bigint): kvrpcpb.Watermark | undefined {
    return this.source?.watermarks.findLast(({ upTo }) => upTo <= timestamp);
  }

  /** Wakes the subscriber at the next watermark, and asks for one unless it comes by itself. */
  awaitWatermark(): void {
    if (this.source === undefined || this.isEnded) return;
    this.source.waiting.add(this);
    if (!this.isHeld && this.latest <= this.upTo) this.stream.want(this.source);
  }

  /** Resolves with whether the subscription begins in time, and before its stream is lost. */
  async begins(timers: Timers, withinMs: number): Promise<boolean> {
    if (this.source === undefined && !this.isEnded) {
      await new Promise<void>((resolve) => {
        const timer = timers.after(withinMs, resolve);
        this.onSettled = () => {
          timer.cancel();
          resolve();
        };
      });
      this.onSettled = undefined;
    }
    return this.source !== undefined;
  }

  /** Keeps `upTo` where it is, or at a later timestamp, for so many further watermarks of the source. */
  stay(upTo: bigint, watermarks: number): void {
    this.#upTo = laterOf(this.upTo, upTo);
    this.#countedAfter = (this.source?.count ?? 0) + watermarks;
  }

  close(): void {
    if (this.isRunning) this.stream.drop(this.id);
    this.stream.remove(this);
  }
}

/**
 * The one stream over which a store pushes the changes of all of a client's subscriptions. A watermark counts for all subscriptions of its
 * region, and touches only those that wait for it. The stream ends with its last subscription, and a lost stream ends them all.
 */
export class FeedStream {
  /** The name of the feed at the store. */
  readonly name: string;
  readonly #storeId: number;
  readonly #channels: StoreChannels;
  readonly #timers: Timers;
  readonly #onEnd: () => void;
  readonly #subscriptions = new Map<number, Subscription>();
  readonly #sources = new Map<number, Source>();
  readonly #ending = new AbortController();
  #stream: StoreStream<kvrpcpb.FeedMessage> | undefined;
  #ticker: TimerHandle | undefined;
  #ticks = 0;
  #lastId = 0;
  /** What the next request tells the store. */
  #steering: { readonly dropped: number[]; readonly wanted: number[] } | undefined;

  constructor(name: string, storeId: number, channels: StoreChannels, timers: Timers, onEnd: () => void) {
    this.name = name;
    this.#storeId = storeId;
    this.#channels = channels;
    this.#timers = timers;
    this.#onEnd = onEnd;
  }

  /** A subscription that the caller then asks the store for. */
  add(subscriber: Subscriber): Subscription {
    this.#lastId += 1;
    const subscription = new Subscription(this.#lastId, this, subscriber);
    this.#subscriptions.set(subscription.id, subscription);
    return subscription;
  }

  /** Begins to read, once the store has accepted a subscription. */
  open(): void {
    if (this.#stream !== undefined || this.#ending.signal.aborted) return;
    this.#stream = this.#channels.stream(this.#storeId, flotillapb.Feeds.readFeed, { feed: this.name });
    this.#ticker = this.#timers.every(tickMs, () => {
      this.#ticks += 1;
      if (this.#ticks > silentTicks) this.#lose();
    });
    void this.#read(this.#stream);
  }

  remove(subscription: Subscription): void {
    if (!this.#subscriptions.delete(subscription.id)) return;
    const { source } = subscription;
    subscription.stay(0n, Number.POSITIVE_INFINITY);
    subscription.isEnded = true;
    subscription.onSettled?.();
    if (source !== undefined) {
      source.waiting.delete(subscription);
      source.subscriptions -= 1;
      if (source.subscriptions === 0) this.#sources.delete(source.id);
    }
    if (this.#subscriptions.size > 0) return;
    this.#ending.abort();
    this.#ticker?.cancel();
    this.#stream?.close();
    this.#onEnd();
  }

  drop(id: number): void {
    this.#steer().dropped.push(id);
  }

  want(source: Source): void {
    if (!source.isWanted) this.#steer().wanted.push(source.id);
    source.isWanted = true;
  }

  async #read(stream: StoreStream<kvrpcpb.FeedMessage>): Promise<void> {
    for (let event = await stream.next(); event.type === 'message'; event = await stream.next()) {
      this.#ticks = 0;
      const { changes, ended, notices, watermarks } = event.message;
      for (const { change, ids } of changes) for (const id of ids) this.#takeChange(id, change as kvrpcpb.EntryChange);
      for (const notice of notices) this.#takeNotice(notice);
      for (const id of ended) this.#end(this.#subscriptions.get(id));
      for (const watermark of watermarks) this.#takeWatermark(watermark);
    }
    this.#lose();
  }

  #takeChange(id: number, change: kvrpcpb.EntryChange): void {
    const subscription = this.#subscriptions.get(id);
    if (subscription === undefined) return;
    subscription.latest = laterOf(subscription.latest, change.commitTs);
    subscription.subscriber.take(change);
  }

  #takeNotice({ id, missingUpTo, source: sourceId }: kvrpcpb.FeedNotice): void {
    const subscription = this.#subscriptions.get(id);
    // The client has given this subscription up before it began.
    if (subscription === undefined) {
      this.drop(id);
      return;
    }
    if (subscription.source === undefined) {
      const source = this.#sources.getOrInsertComputed(sourceId, () => sourceOf(sourceId));
      source.subscriptions += 1;
      subscription.source = source;
      subscription.stay(0n, 0);
      subscription.onSettled?.();
    }
    if (missingUpTo > 0n) subscription.subscriber.miss(missingUpTo);
    subscription.subscriber.wake();
  }

  #takeWatermark(watermark: kvrpcpb.Watermark): void {
    const source = this.#sources.get(watermark.source);
    if (source === undefined) return;
    const woken = [...source.held, ...source.waiting];
    source.held = new Set();
    source.waiting.clear();
    source.isWanted = false;
    for (const { id, upTo } of watermark.held) {
      const subscription = this.#subscriptions.get(id);
      subscription?.stay(upTo, 1);
      if (subscription !== undefined) source.held.add(subscription);
    }
    source.count += 1;
    if (source.watermarks.push({ ...watermark, held: [] }) > keptWatermarks) source.watermarks.shift();
    for (const { subscriber } of [...woken, ...source.held]) subscriber.wake();
  }

  #end(subscription: Subscription | undefined): void {
    if (subscription === undefined) return;
    this.remove(subscription);
    subscription.subscriber.wake();
  }

  #lose(): void {
    if (this.#ending.signal.aborted) return;
    this.#channels.doubt(this.#storeId);
    for (const subscription of [...this.#subscriptions.values()]) this.#end(subscription);
  }

  /** The wishes of one turn share a request. */
  #steer(): { readonly dropped: number[]; readonly wanted: number[] } {
    const gathered = this.#steering;
    if (gathered !== undefined && gathered.dropped.length + gathered.wanted.length < maxSteeredIds) return gathered;
    const steering = { dropped: [], wanted: [] };
    this.#steering = steering;
    this.#timers.defer(async () => {
      if (this.#steering === steering) this.#steering = undefined;
      if (this.#ending.signal.aborted) return;
      const { kvSteerFeed } = flotillapb.Transactions;
      const request = kvrpcpb.SteerFeedRequest.create({ feed: this.name, ...steering });
      // Giving a request up would put its store in doubt, so the stream's end does not.
      const { signal } = new AbortController();
      const { type } = await this.#channels.attempt(this.#storeId, kvSteerFeed, request, signal, steerTimeoutMs);
      if (type !== 'answered') this.#lose();
    });
    return steering;
  }
}

function sourceOf(id: number): Source {
  return { id, subscriptions: 0, watermarks: [], count: 0, held: new Set(), waiting: new Set(), isWanted: false };
}

/** The streams of one client, by store. */
export class FeedStreams {
  /**
   * Limits the requests for subscriptions, by the id of their region. After an election or a split all watches of a region ask at once, and
   * thousands that each repeated a refused request would leave no time for the region to become ready. A region without a majority holds up
   * no other. A wait needs no time limit, because the requests ahead have earlier deadlines.
   */
  readonly subscribing = new Semaphore<number>(maxRequestsPerRegion);
  readonly #channels: StoreChannels;
  readonly #timers: Timers;
  readonly #streams = new Map<number, FeedStream>();
  #opened = 0;
  #unique: bigint | undefined;

  constructor(channels: StoreChannels, timers: Timers) {
    this.#channels = channels;
    this.#timers = timers;
  }

  /** A timestamp that was given to this client alone. */
  async uniqueTimestamp(fetch: () => Promise<bigint>): Promise<bigint> {
    this.#unique ??= await fetch();
    return this.#unique;
  }

  /** A new subscription at a store. `timestamp` makes the name of a new feed unique in the cluster. */
  add(storeId: number, subscriber: Subscriber, timestamp: bigint): Subscription {
    let stream = this.#streams.get(storeId);
    if (stream === undefined) {
      this.#opened += 1;
      const onEnd = (): boolean => this.#streams.delete(storeId);
      stream = new FeedStream(`${timestamp}/${this.#opened}`, storeId, this.#channels, this.#timers, onEnd);
      this.#streams.set(storeId, stream);
    }
    return stream.add(subscriber);
  }
}
