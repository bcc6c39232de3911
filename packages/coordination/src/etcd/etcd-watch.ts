import type { etcdserverpb } from '@flotilla/protocol';
import { whenAborted, withOwnBytes } from '@flotilla/runtime';
import { BackendError } from '../backend/backend-error.ts';
import type { Watch, WatchEvent, WatchRequest, WatchUpdate } from '../backend/watch.ts';
import { fromWireEvent, revisionOf, toWireWatch } from '../backend/wire-message.ts';
import { ClosableIterator } from '../closable-iterator.ts';
import type { EtcdConnection, EtcdStream } from './etcd-connection.ts';
import { EndpointError } from './etcd-endpoint.ts';
import { etcdFailure, watchRefusal } from './etcd-failure.ts';
import { EtcdWatchStream } from './etcd-watch-stream.ts';
import { ProgressRounds, requestsPerRound } from './progress-rounds.ts';
import { UpdateQueue } from './update-queue.ts';

/** After this long without a response the server is asked for a sign of life; each answer is one. */
const silenceMs = 5000;

/** The outcome of a stream. */
type StreamEnd = 'again' | 'over';

/**
 * A watch on a stream of its own, opened again wherever it breaks.
 *
 * Invariant: `#next` is the first revision that the reader has not been told about; a stream that takes over begins there.
 */
export class EtcdWatch extends ClosableIterator<WatchUpdate> implements Watch {
  readonly #connection: EtcdConnection;
  readonly #request: WatchRequest;
  readonly #currentRevision: (signal: AbortSignal) => Promise<bigint>;
  readonly #stopping = new AbortController();
  readonly #updates = new UpdateQueue();
  readonly #progress: ProgressRounds;
  readonly #unlisten: readonly (() => void)[];
  readonly #running: Promise<void>;
  #next: bigint | undefined;
  #stream: EtcdWatchStream | undefined;
  /** Whether the reader knows that the watch is established. */
  #announced = false;
  /** The store's revision, where the watch was found to start ahead of it. */
  #latest: bigint | undefined;
  #tokenRenewed = false;
  #failures = 0;

  /** @param currentRevision Reads the store's revision from a quorum. */
  constructor(
    connection: EtcdConnection,
    request: WatchRequest,
    signal: AbortSignal | undefined,
    currentRevision: (signal: AbortSignal) => Promise<bigint>,
  ) {
    super();
    this.#connection = connection;
    this.#request = withOwnBytes(request);
    this.#next = request.startRevision === undefined || request.startRevision <= 0n ? undefined : request.startRevision;
    this.#currentRevision = currentRevision;
    this.#progress = new ProgressRounds(connection.runtime.clock.monotonicMs());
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

  /** Follows one stream to its end. Rejects on a permanent failure. */
  async #follow(): Promise<StreamEnd> {
    let opened: EtcdStream;
    const { signal } = this.#stopping;
    try {
      opened = await this.#connection.openStream({ signal });
    } catch (error) {
      if (!(error instanceof BackendError) || error.code === 'unavailable' || error.code === 'timeout') return 'again';
      throw error;
    }
    const stream = new EtcdWatchStream(opened, this.#connection.runtime);
    this.#stream = stream;
    this.#progress.restart(this.#nowMs());
    try {
      return await this.#read(stream, opened);
    } catch (error) {
      return await this.#broken(error, opened);
    } finally {
      this.#stream = undefined;
      stream.close();
    }
  }

  async #broken(error: unknown, opened: EtcdStream): Promise<StreamEnd> {
    if (this.#stopping.signal.aborted) return 'over';
    const failure = etcdFailure(error);
    this.#connection.runtime.logger.debug('a watch stream of etcd broke', { endpoint: opened.endpoint.address, error });
    if (failure.type === 'refused') throw failure.error;
    if (failure.type === 'token') return await this.#renewToken(opened, failure.error);
    if (error instanceof EndpointError) opened.endpoint.unanswered();
    else opened.endpoint.markFailed();
    return 'again';
  }

  async #renewToken(opened: EtcdStream, refusal: BackendError): Promise<StreamEnd> {
    if (this.#tokenRenewed || !(await this.#connection.renewToken(opened.token))) throw refusal;
    this.#tokenRenewed = true;
    return 'again';
  }

  async #read(stream: EtcdWatchStream, opened: EtcdStream): Promise<StreamEnd> {
    const { signal } = this.#stopping;
    const start = this.#startRevision();
    stream.send({ createRequest: toWireWatch(this.#request, start ?? 0n) });
    let fragments: WatchEvent[] = [];
    let asked = false;
    for (;;) {
      await this.#updates.room(signal);
      const due = this.#announced ? this.#progress.dueInMs(this.#nowMs()) : undefined;
      if (due === 0) this.#beginRound(stream);
      const limitMs = asked || !this.#announced ? this.#connection.settings.requestTimeoutMs : silenceMs;
      const received = await stream.receive(Math.min(limitMs, due === undefined || due === 0 ? limitMs : due), signal);
      if (received === 'woken') continue;
      if (received === 'nothing') {
        if (due !== undefined && due > 0) continue;
        if (asked || !this.#announced) throw new EndpointError('the stream is silent');
        stream.send({ progressRequest: {} });
        asked = true;
        continue;
      }
      asked = false;
      opened.endpoint.heard();
      if (received.canceled) return await this.#canceled(received, opened);
      if (received.created) {
        if (this.#startsAhead(received, start)) return 'again';
        this.#created(received, start);
        continue;
      }
      fragments.push(...received.events.map(fromWireEvent));
      if (received.fragment) continue;
      if (fragments.length > 0) this.#sawEvents(fragments);
      else this.#sawProgress(revisionOf(received));
      fragments = [];
    }
  }

  /**
   * Where a stream starts: one revision before the first of interest; what it repeats is left out. A compaction drops the deletions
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

  async #canceled(response: etcdserverpb.WatchResponse, opened: EtcdStream): Promise<StreamEnd> {
    const { compactRevision, cancelReason } = response;
    if (compactRevision > 0n) {
      this.#updates.push({ type: 'compacted', compactRevision });
      return 'over';
    }
    const refusal = watchRefusal(cancelReason);
    // A token that has run out looks like a lack of rights here.
    if (refusal.type === 'token' || refusal.error.code === 'permissionDenied') {
      return await this.#renewToken(opened, refusal.error);
    }
    if (refusal.type === 'refused') throw refusal.error;
    opened.endpoint.markFailed();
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
    if (this.#progress.sawEvents(revision, this.#nowMs())) this.#updates.push({ type: 'progress', revision });
  }

  #sawProgress(revision: bigint): void {
    const seen = this.#progress.answered(revision, this.#nowMs());
    if (seen === undefined) return;
    const next = this.#next as bigint;
    if (seen >= next) this.#next = seen + 1n;
    this.#updates.push({ type: 'progress', revision: seen });
  }

  #beginRound(stream: EtcdWatchStream): void {
    this.#progress.begin(this.#nowMs());
    for (let request = 0; request < requestsPerRound; request += 1) stream.send({ progressRequest: {} });
  }

  async #wantProgress(): Promise<void> {
    const { signal } = this.#stopping;
    for (let failures = 1; !signal.aborted; failures += 1) {
      try {
        this.#progress.want(await this.#currentRevision(signal));
        this.#stream?.wake();
        return;
      } catch {
        await this.#connection.pause(failures, signal).catch(() => undefined);
      }
    }
  }

  #nowMs(): number {
    return this.#connection.runtime.clock.monotonicMs();
  }
}
