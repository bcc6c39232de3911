import { etcdserverpb } from '@flotilla/protocol';
import type { CallStream } from '@flotilla/rpc/server';
import { type Runtime, type TimerHandle, untilAborted, whenAborted } from '@flotilla/runtime';
import { EtcdError, errorToldTo, etcdError, grpcCode } from '../etcd-error.ts';
import type { MachineCalls, ServiceContext } from '../machine/machine-calls.ts';
import { ServedWatch } from './served-watch.ts';

type Stream = CallStream<etcdserverpb.WatchRequest, etcdserverpb.WatchResponse>;

/** The dependencies of a stream of watches. */
export interface WatchStreamOptions extends ServiceContext {
  readonly calls: MachineCalls;
  readonly stream: Stream;
  readonly runtime: Runtime;
  /** The interval of progress notifications on an idle watch that asked for them. */
  readonly progressIntervalMs: number;
}

/** Answers for no watch in particular have this id. */
const noWatch = -1n;
const zeroByte = Uint8Array.of(0);
/** How often a request for progress waits for all watches to stand at one revision, before each tells its own. */
const progressRounds = 4;

/** The watches of one caller's stream: each has its id, and all their answers go into the stream. */
export class WatchStream {
  readonly #options: WatchStreamOptions;
  readonly #watches = new Map<bigint, ServedWatch>();
  readonly #failure = new AbortController();
  readonly #intervals: TimerHandle;
  #nextId = 0n;
  /** The latest revision in an answer of the stream's own. */
  #toldRevision = 0n;

  constructor(options: WatchStreamOptions) {
    this.#options = options;
    this.#intervals = options.runtime.timers.every(options.progressIntervalMs, () => {
      for (const watch of this.#watches.values()) watch.endInterval();
    });
  }

  /** Takes one request. Resolves once it is answered, but for progress, which waits for the watches. */
  async handle({ createRequest, cancelRequest, progressRequest }: etcdserverpb.WatchRequest): Promise<void> {
    if (createRequest !== undefined) await this.#create(createRequest);
    else if (cancelRequest !== undefined) await this.#cancel(cancelRequest.watchId);
    else if (progressRequest !== undefined) {
      void this.#tellProgress().catch((error: unknown) =>
        this.#options.runtime.logger.debug('no progress to tell', { error }),
      );
    }
  }

  /** Resolves when the caller has gone, and rejects when the stream has to end with an error. */
  ended(): Promise<void> {
    const gone = new Promise<void>((resolve) => whenAborted(this.#options.stream.signal, () => resolve()));
    return untilAborted(gone, this.#failure.signal);
  }

  close(): void {
    this.#intervals.cancel();
    for (const watch of this.#watches.values()) watch.close();
    this.#watches.clear();
  }

  async #create(asked: etcdserverpb.WatchCreateRequest): Promise<void> {
    const { accountChanges, calls, stream } = this.#options;
    // No key stands for the first one, as in etcd.
    const request = asked.key.length === 0 ? { ...asked, key: zeroByte } : asked;
    const { key, rangeEnd } = request;
    const check = () =>
      calls.query(stream, { watchStart: { key, rangeEnd } }, 'watchStart').catch((error: unknown) => {
        throw errorToldTo(stream, error);
      });
    const { version } = accountChanges;
    let header: etcdserverpb.ResponseHeader;
    try {
      header = calls.headerOf(await check());
    } catch (error) {
      if (!(error instanceof EtcdError) || !refusals.has(error.code)) throw error;
      return this.#refuse(reasonOf(error));
    }
    if (request.startRevision < 0n) return this.#refuse(etcdError('compacted').message, header);
    if (isEmptyRange(request)) return this.#refuse('mvcc: watcher range is empty', header);
    if (request.watchId !== 0n && this.#watches.has(request.watchId)) {
      return this.#refuse('mvcc: duplicate watch ID provided on the WatchStream', header);
    }
    const watchId = request.watchId === 0n ? this.#unusedId() : request.watchId;
    const startRevision = request.startRevision > 0n ? request.startRevision : header.revision + 1n;
    const watch = new ServedWatch(
      { ...request, startRevision },
      {
        ...this.#options,
        send: (piece) => {
          const [firstPiece, rest] = this.#options.headers.completeInParts(piece, idField(watchId));
          return stream.sendBytes(firstPiece, rest);
        },
        // The id may be another watch's by then.
        ended: () => {
          if (this.#watches.get(watchId) === watch) this.#watches.delete(watchId);
        },
        torn: () => this.#fail(etcdError('noLeader')),
      },
    );
    // Progress counts for the watch from the moment that the caller hears of it.
    this.#watches.set(watchId, watch);
    this.#toldRevision = latest(this.#toldRevision, header.revision);
    await this.#send({ header, watchId, created: true });
    const stopChecks = accountChanges.whileAllowed(stream, version, check, (refusal) => {
      if (this.#watches.get(watchId) !== watch) return;
      if (refusal.code === grpcCode.permissionDenied) void this.#cancel(watchId, reasonOf(refusal));
      else this.#fail(refusal);
    });
    void watch.run().then(stopChecks);
  }

  async #cancel(watchId: bigint, cancelReason = ''): Promise<void> {
    const watch = this.#watches.get(watchId);
    if (watch === undefined) return;
    watch.close();
    this.#watches.delete(watchId);
    await this.#send({ header: this.#options.headers.of(watch.revision), watchId, canceled: true, cancelReason });
  }

  /**
   * Sends a revision at which all watches of the stream stand. Clients resume each of them after that revision, so every event up to it
   * must have been sent, and no later one.
   */
  async #tellProgress(): Promise<void> {
    const { calls, stream } = this.#options;
    const { header } = await calls.query(
      { ...stream, token: undefined },
      { watchProgress: { watchId: 0n } },
      'watchProgress',
    );
    let revision = header?.revision ?? 0n;
    for (let round = 0; round < progressRounds; round += 1) {
      await Promise.all([...this.#watches.values()].map((watch) => watch.reach(revision)));
      // Meanwhile watches may have been created, or have gone further.
      const watches = [...this.#watches.values()];
      revision = watches.map((watch) => watch.toldRevision).reduce(latest, latest(revision, this.#toldRevision));
      if (watches.every((watch) => watch.isResumableAfter(revision))) {
        this.#toldRevision = revision;
        return this.#send({ header: this.#options.headers.of(revision), watchId: noWatch });
      }
    }
    for (const watch of this.#watches.values()) watch.tellProgress();
  }

  #fail(error: EtcdError): void {
    this.close();
    this.#failure.abort(error);
    this.#options.stream.fail(error);
  }

  #refuse(cancelReason: string, header = this.#options.headers.of()): Promise<void> {
    return this.#send({ header, watchId: noWatch, created: true, canceled: true, cancelReason });
  }

  #send(response: Partial<etcdserverpb.WatchResponse>): Promise<void> {
    return this.#options.stream.send(etcdserverpb.WatchResponse.create(response));
  }

  #unusedId(): bigint {
    while (this.#watches.has(this.#nextId)) this.#nextId += 1n;
    this.#nextId += 1n;
    return this.#nextId - 1n;
  }
}

/** Errors that end a watch and not its stream, by the names that Go gives their codes. */
const refusals: ReadonlyMap<number, string> = new Map([
  [grpcCode.permissionDenied, 'PermissionDenied'],
  [grpcCode.invalidArgument, 'InvalidArgument'],
  [grpcCode.unauthenticated, 'Unauthenticated'],
]);

function latest(one: bigint, other: bigint): bigint {
  return one > other ? one : other;
}

function reasonOf({ code, message }: EtcdError): string {
  return `rpc error: code = ${refusals.get(code)} desc = ${message}`;
}

function isEmptyRange({ key, rangeEnd }: etcdserverpb.WatchCreateRequest): boolean {
  const isOpen = rangeEnd.length === 0 || (rangeEnd.length === 1 && rangeEnd[0] === 0);
  return !isOpen && Buffer.compare(key, rangeEnd) >= 0;
}

/** The field `watch_id`, which the machine leaves out. */
function idField(watchId: bigint): Uint8Array {
  if (watchId === 0n) return new Uint8Array(0);
  return etcdserverpb.WatchResponse.encode(etcdserverpb.WatchResponse.create({ watchId }));
}
