import { errorpb, kvrpcpb } from '@flotilla/protocol';
import type { TimerHandle } from '@flotilla/runtime';
import { contextOf, type RegionSteps } from '../region-steps.ts';
import type { RegionView } from '../region-storage.ts';
import { ClientFeed, type FeedBudget, type FeedUser } from './client-feed.ts';
import { RegionFeed, type Subscription } from './region-feed.ts';
import { rangeOf } from './watched-region.ts';

/** Each feed sends a message this often, so that its client notices a store that has stopped. */
const beatMs = 1_000;
/** A feed whose client has not opened the stream ends after this many beats. */
const unreadBeats = 10;
/** What a subscription costs beside its keys. */
const subscriptionBytes = 512;

const { create } = kvrpcpb.AwaitChangeResponse;
const subscriptionEnded = errorpb.Error.create({
  message: 'the subscription has ended before it began',
  serverIsBusy: errorpb.ServerIsBusy.create({ reason: 'subscription ended' }),
});

/** Connects the feeds of a store's clients with those of the regions that it leads. */
export class StoreFeeds {
  readonly #steps: RegionSteps;
  readonly #budget: FeedBudget = { subscriptions: 0, unsent: 0 };
  /** By user and name. */
  readonly #clients = new Map<string, { readonly feed: ClientFeed; beats: number }>();
  /** By source. */
  readonly #regions = new Map<number, RegionFeed>();
  #lastSource = 0;
  #beat: TimerHandle | undefined;
  #isReviewDue = false;
  #isClosed = false;

  constructor(steps: RegionSteps) {
    this.#steps = steps;
  }

  /** Begins the subscription of a request. Returns `undefined` if the request has none, or the store has no room for it. */
  subscribe(request: kvrpcpb.AwaitChangeRequest, user?: FeedUser): Promise<kvrpcpb.AwaitChangeResponse> | undefined {
    const { limits, time } = this.#steps;
    const { after, endKey, startKey, subscription: wish } = request;
    const bytes = subscriptionBytes + 2 * (startKey.length + endKey.length);
    const isFull = this.#budget.subscriptions + bytes > limits.subscriptionBytes;
    if (wish === undefined || time === undefined || isFull || this.#isClosed) return undefined;
    const view = this.#steps.enter(request, { ranges: [request] });
    if (view.type === 'refused') return Promise.resolve(create({ regionError: view.error }));
    const client = this.#clientOf(nameOf(wish.feed, user?.name));
    const { id, logIndex: index, regionId, withPrevious = false } = wish;
    if (!client.hasRoom || client.subscriptions.has(id)) return undefined;
    const region = this.#regionOf(view.value, contextOf(request));
    return new Promise((resolve) => {
      const end = (regionError = subscriptionEnded): void => {
        if (!client.subscriptions.delete(id)) return;
        this.#budget.subscriptions -= bytes;
        stopChecking?.();
        region.remove(subscription);
        resolve(create({ regionError }));
      };
      const begin = (): void => resolve(create({ isSubscribed: true }));
      const range = rangeOf(request);
      const logPosition = { regionId, index };
      const subscription: Subscription = { id, client, range, after, withPrevious, logPosition, begin, end };
      const stopChecking = user?.whileAllowed(() => end());
      this.#budget.subscriptions += bytes;
      client.subscriptions.set(id, end);
      region.add(subscription);
    });
  }

  /** A user's feed, for its one reader; `undefined` if there is no such feed. */
  read(name: string, user: string | undefined): Pick<ClientFeed, 'close' | 'next'> | undefined {
    const feed = this.#clients.get(nameOf(name, user))?.feed;
    if (feed === undefined || feed.isRead) return undefined;
    feed.isRead = true;
    return feed;
  }

  steer({ dropped, feed: name, wanted }: kvrpcpb.SteerFeedRequest, user: string | undefined): void {
    const feed = this.#clients.get(nameOf(name, user))?.feed;
    if (feed === undefined) return;
    for (const id of dropped) feed.subscriptions.get(id)?.();
    for (const source of wanted) this.#regions.get(source)?.want(feed);
  }

  /** Takes in that regions or their leaders have changed. */
  review(): void {
    if (this.#isReviewDue || this.#regions.size === 0) return;
    this.#isReviewDue = true;
    this.#steps.runtime.timers.defer(() => {
      this.#isReviewDue = false;
      for (const region of this.#regions.values()) region.review();
    });
  }

  close(): void {
    this.#isClosed = true;
    for (const { feed } of this.#clients.values()) feed.close();
  }

  #clientOf(name: string): ClientFeed {
    const known = this.#clients.get(name);
    if (known !== undefined) return known.feed;
    const feed = new ClientFeed(this.#steps.limits, this.#budget, () => {
      this.#clients.delete(name);
      if (this.#clients.size > 0) return;
      this.#beat?.cancel();
      this.#beat = undefined;
    });
    this.#clients.set(name, { feed, beats: 0 });
    this.#beat ??= this.#steps.runtime.timers.every(beatMs, () => this.#onBeat());
    return feed;
  }

  #regionOf(view: RegionView, context: kvrpcpb.Context): RegionFeed {
    const { recent } = this.#steps.knowledge.memory(view);
    if (recent.feed instanceof RegionFeed) return recent.feed;
    this.#lastSource += 1;
    const source = this.#lastSource;
    const region = new RegionFeed(source, this.#steps, context, recent, () => this.#regions.delete(source));
    this.#regions.set(source, region);
    return region;
  }

  #onBeat(): void {
    // An epoch can change without an event, as when a merge is rolled back.
    this.review();
    for (const client of this.#clients.values()) {
      client.beats += 1;
      if (client.feed.isRead || client.beats <= unreadBeats) client.feed.send();
      else client.feed.close();
    }
  }
}

function nameOf(feed: string, user: string | undefined): string {
  return JSON.stringify([user, feed]);
}
