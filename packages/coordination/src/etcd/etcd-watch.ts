import type { etcdserverpb } from '@flotilla/protocol';
import { whenAborted, withOwnBytes } from '@flotilla/runtime';
import { BackendError } from '../backend/backend-error.ts';
import type { Watch, WatchEvent, WatchRequest, WatchUpdate } from '../backend/watch.ts';
import { fromWireEvent, revisionOf, toWireWatch } from '../backend/wire-message.ts';
import { ClosableIterator } from '../closable-iterator.ts';
import type { EtcdConnection, EtcdRoute } from './etcd-connection.ts';
import { etcdFailure, watchRefusal } from './etcd-failure.ts';
import type { Subscription } from './etcd-watch-stream.ts';
import type { EtcdWatchStreams } from './etcd-watch-streams.ts';
import { UpdateQueue } from './update-queue.ts';

/** The outcome of a subscription. */
type StreamEnd = 'again' | 'over';

/**
 * A watch on a shared stream, created anew whenever it loses its place there.
 *
 * Invariant: `#next` is the first revision that the reader has not been told about; a subscription that takes over begins there.
 */
export class EtcdWatch extends ClosableIterator<WatchUpdate> implements Watch {
  readonly #connection: EtcdConnection;
  readonly #streams: EtcdWatchStreams;
  readonly #request: WatchRequest;
  readonly #currentRevision: (signal: AbortSignal) => Promise<bigint>;
  readonly #stopping = new AbortController();
  readonly #updates = new UpdateQueue();
  readonly #unlisten: readonly (() => void)[];
  readonly #running: Promise<void>;
  #next: bigint | undefined;
  #subscription: Subscription | undefined;
  /** The revision up to which the reader has asked for progress, and not got it yet. */
  #wanted: bigint | undefined;
  /** Whether the reader knows that the watch is established. */
  #announced = false;
  /** The store's revision, where the watch was found to start ahead of it. */
  #latest: bigint | undefined;
  #tokenRenewed = false;
  #failures = 0;

  /** @param currentRevision Reads the store's revision from a quorum. */
  constructor(
    connection: EtcdConnection,
    streams: EtcdWatchStreams,
    request: WatchRequest,
    signal: AbortSignal | undefined,
    currentRevision: (signal: AbortSignal) => Promise<bigint>,
  ) {
    super();
    this.#connection = connection;
    this.#streams = streams;
    this.#request = withOwnBytes(request);
    this.#next = request.startRevision === undefined || request.startRevision <= 0n ? undefined : request.startRevision;
    this.#currentRevision = currentRevision;
    const stop = (): void => this.#stopping.abort();
    this.#unlisten = [whenAborted(signal, stop), whenAborted(connection.closing, stop)];
    this.#running = this.#run();
  }

  next(): Promise<IteratorResult<WatchUpdate>> {
    return this.#updates.take();
  }

  requestProgress(): void {
    void this.#wantProgress();
  }

  /** Resolves when nothing of the watch is under way any more; never rejects. */
  get ended(): Promise<void> {
    return this.#running;
  }

  async close(): Promise<void> {
    this.#stopping.abort();
    await this.#running;
  }

  async #run(): Promise<void> {
    const { signal } = this.#stopping;
    try {
      // etcd takes it for the first key of all.
      if (this.#request.key.length === 0) throw new BackendError('invalidArgument', 'a key is empty');
      while (!signal.aborted && (await this.#follow()) === 'again') {
        this.#failures += 1;
        await this.#connection.pause(this.#failures, signal);
      }
      this.#updates.end();
    } catch (error) {
      if (signal.aborted) this.#updates.end();
      else this.#updates.fail(error);
    } finally {
      this.#stopping.abort();
      for (const unlisten of this.#unlisten) unlisten();
    }
  }

  /** Follows one subscription to its end. Rejects on a permanent failure. */
  async #follow(): Promise<StreamEnd> {
    const { signal } = this.#stopping;
    const start = this.#startRevision();
    let subscription: Subscription;
    try {
      subscription = await this.#streams.subscribe(toWireWatch(this.#request, start ?? 0n), signal);
    } catch (error) {
      if (!(error instanceof BackendError) || error.code === 'unavailable' || error.code === 'timeout') return 'again';
      throw error;
    }
    this.#subscription = subscription;
    const unlisten = whenAborted(signal, subscription.leave);
    if (this.#wanted !== undefined) subscription.wantProgress(this.#wanted);
    try {
      return await this.#read(subscription, start);
    } finally {
      this.#subscription = undefined;
      unlisten();
      subscription.leave();
    }
  }

  async #broken(error: unknown, route: EtcdRoute): Promise<StreamEnd> {
    const failure = etcdFailure(error);
    if (failure.type === 'refused') throw failure.error;
    return failure.type === 'token' ? await this.#renewToken(route, failure.error) : 'again';
  }

  async #renewToken(route: EtcdRoute, refusal: BackendError): Promise<StreamEnd> {
    if (this.#tokenRenewed || !(await this.#connection.renewToken(route.token))) throw refusal;
    this.#tokenRenewed = true;
    return 'again';
  }

  async #read({ route, take }: Subscription, start: bigint | undefined): Promise<StreamEnd> {
    const { signal } = this.#stopping;
    let fragments: WatchEvent[] = [];
    for (;;) {
      await this.#updates.room(signal);
      const delivery = await take();
      if (signal.aborted) return 'over';
      if (delivery.type === 'end')
        return delivery.error === undefined ? 'again' : await this.#broken(delivery.error, route);
      if (delivery.type === 'progress') {
        this.#sawProgress(delivery.revision);
        continue;
      }
      const { response } = delivery;
      if (response.canceled) return await this.#canceled(response, route);
      if (response.created) {
        if (this.#startsAhead(response, start)) return 'again';
        this.#created(response, start);
        continue;
      }
      for (const event of response.events) fragments.push(fromWireEvent(event));
      if (response.fragment) continue;
      this.#sawEvents(fragments);
      fragments = [];
    }
  }

  /**
   * Where a subscription starts: one revision before the first of interest; what it repeats is left out. A compaction drops the deletions
   * of its very revision without a word to watches that start there, and newer members leave requests for progress unanswered while a
   * watch starts ahead of the store.
   */
  #startRevision(): bigint | undefined {
    if (this.#next === undefined || this.#next === 1n) return this.#next;
    const before = this.#next - 1n;
    return this.#latest !== undefined && this.#latest < before ? this.#latest : before;
  }

  /** Whether the watch starts further ahead of the store, and has to begin again where the store is. */
  #startsAhead(response: etcdserverpb.WatchResponse, start: bigint | undefined): boolean {
    const revision = revisionOf(response);
    if (start === undefined || start <= revision || this.#latest !== undefined) return false;
    this.#latest = revision;
    this.#failures = -1;
    return true;
  }

  #created(response: etcdserverpb.WatchResponse, start: bigint | undefined): void {
    const revision = revisionOf(response);
    this.#failures = 0;
    this.#tokenRenewed = false;
    this.#latest = undefined;
    if (start === undefined) this.#next = revision + 1n;
    if (this.#announced) return;
    this.#announced = true;
    const before = (this.#next as bigint) - 1n;
    this.#updates.push({ type: 'progress', revision: before < revision ? before : revision });
  }

  async #canceled(response: etcdserverpb.WatchResponse, route: EtcdRoute): Promise<StreamEnd> {
    const { compactRevision, cancelReason } = response;
    if (compactRevision > 0n) {
      this.#updates.push({ type: 'compacted', compactRevision });
      return 'over';
    }
    const refusal = watchRefusal(cancelReason);
    // A token that has run out looks like a lack of rights here.
    if (refusal.type === 'token' || refusal.error.code === 'permissionDenied') {
      return await this.#renewToken(route, refusal.error);
    }
    if (refusal.type === 'refused') throw refusal.error;
    route.endpoint.markFailed();
    return 'again';
  }

  #sawEvents(all: readonly WatchEvent[]): void {
    const next = this.#next as bigint;
    const events = all.filter((event) => event.kv.modRevision >= next);
    const last = events.at(-1);
    if (last === undefined) return;
    const revision = last.kv.modRevision;
    this.#next = revision + 1n;
    this.#updates.push({ type: 'events', revision, events });
  }

  #sawProgress(seen: bigint): void {
    if (this.#wanted !== undefined && seen >= this.#wanted) this.#wanted = undefined;
    const next = this.#next as bigint;
    if (seen >= next) this.#next = seen + 1n;
    this.#updates.push({ type: 'progress', revision: seen });
  }

  async #wantProgress(): Promise<void> {
    const { signal } = this.#stopping;
    for (let failures = 1; !signal.aborted; failures += 1) {
      try {
        const revision = await this.#currentRevision(signal);
        if (this.#wanted === undefined || revision > this.#wanted) this.#wanted = revision;
        this.#subscription?.wantProgress(this.#wanted);
        return;
      } catch {
        await this.#connection.pause(failures, signal).catch(() => undefined);
      }
    }
  }
}
