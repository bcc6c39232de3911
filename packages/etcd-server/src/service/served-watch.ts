import { coordinationpb, etcdserverpb } from '@flotilla/protocol';
import { type Runtime, repeat } from '@flotilla/runtime';
import type { MachineAccess } from '../machine/machine-access.ts';
import { revisionOf } from '../machine/response-header.ts';

/** The pause before a watch that was cut off is opened again. */
const reopenPauseMs = 100;

/** The dependencies of a watch. */
export interface ServedWatchOptions {
  readonly machine: MachineAccess;
  readonly runtime: Runtime;
  /** Sends the machine's bytes on; resolves once there is room for more. */
  readonly send: (piece: Uint8Array) => Promise<void>;
  readonly ended: () => void;
  /** Called when the watch was cut off after the caller received part of a revision. The only remedy is to end the stream. */
  readonly torn: () => void;
}

/** Waits for the watch to have everything up to a revision. */
interface Reader {
  readonly revision: bigint;
  readonly resolve: () => void;
}

/**
 * One watch: follows the machine from a revision on, wherever a replica can be followed, and passes on what it says.
 * The next piece is pulled only when the previous one has been sent.
 */
export class ServedWatch {
  readonly #request: etcdserverpb.WatchCreateRequest;
  readonly #options: ServedWatchOptions;
  /** Identifies this watch to the machine in progress requests. */
  readonly #machineId: bigint;
  readonly #end = new AbortController();
  #stream: ReturnType<MachineAccess['follow']> | undefined;
  #readers: Reader[] = [];
  /** Everything up to here was sent. */
  #revision: bigint;
  #toldRevision = 0n;
  #isIdle = true;
  #isProgressWanted = false;
  #isWithinRevision = false;

  constructor(request: etcdserverpb.WatchCreateRequest, options: ServedWatchOptions) {
    this.#request = request;
    this.#options = options;
    this.#machineId = BigInt(options.runtime.random.integer(1, 2 ** 48));
    this.#revision = request.startRevision - 1n;
  }

  get revision(): bigint {
    return this.#revision;
  }

  /** The latest revision that the caller has heard of through this watch. */
  get toldRevision(): bigint {
    return this.#toldRevision;
  }

  /** Whether a caller who resumes this watch after the revision neither misses an event nor gets one that it has not asked for. */
  isResumableAfter(revision: bigint): boolean {
    return !this.#isWithinRevision && this.#revision >= revision && this.#request.startRevision - 1n <= revision;
  }

  /** Sends a progress notification as soon as the watch has caught up. */
  tellProgress(): void {
    this.#isProgressWanted = true;
    void this.#askProgress();
  }

  /** Called once in each progress interval: notifies a watch that asked for it, and has had no events since the last call. */
  endInterval(): void {
    if (this.#isIdle && this.#request.progressNotify) this.tellProgress();
    this.#isIdle = true;
  }

  /** Passes events on until the watch ends. Never rejects. */
  async run(): Promise<void> {
    const { runtime } = this.#options;
    try {
      await repeat(runtime, { pauseMs: reopenPauseMs, signal: this.#end.signal }, async () => {
        await this.#follow();
        if (this.#isWithinRevision && !this.#end.signal.aborted) this.#options.torn();
      });
    } catch (error) {
      if (!this.#end.signal.aborted) runtime.logger.warn('a watch ended', { error });
    }
    this.close();
    this.#options.ended();
  }

  /** Resolves when everything up to the revision was sent, or the watch has ended. */
  async reach(revision: bigint): Promise<void> {
    if (this.#revision >= revision || this.#end.signal.aborted) return;
    const reached = new Promise<void>((resolve) => this.#readers.push({ revision, resolve }));
    await this.#askProgress();
    await reached;
  }

  close(): void {
    this.#end.abort();
    this.#stream?.close();
    for (const { resolve } of this.#readers) resolve();
    this.#readers = [];
  }

  /** Follows one replica until it has nothing more to say. */
  async #follow(): Promise<void> {
    const stream = this.#options.machine.follow(
      etcdserverpb.WatchCreateRequest.encode({
        ...this.#request,
        startRevision: this.#revision + 1n,
        watchId: this.#machineId,
        // Over a connection, silence would look like its loss.
        progressNotify: true,
      }),
    );
    this.#stream = stream;
    try {
      if (this.#readers.length > 0) void this.#askProgress();
      for (let piece = await stream.next(); piece !== undefined; piece = await stream.next()) {
        if (this.#end.signal.aborted) return;
        await this.#take(piece);
      }
    } catch (error) {
      this.#options.runtime.logger.debug('a watch was cut off', { error });
    } finally {
      stream.close();
    }
  }

  async #take(piece: Uint8Array): Promise<void> {
    const kind = kindOf(piece);
    if (kind === 'end') {
      const { compactRevision } = etcdserverpb.WatchResponse.decode(piece);
      const header = etcdserverpb.ResponseHeader.create({ revision: this.#revision });
      const response = etcdserverpb.WatchResponse.create({ header, canceled: true, compactRevision });
      await this.#options.send(etcdserverpb.WatchResponse.encode(response));
      this.#end.abort();
      return;
    }
    this.#isWithinRevision = kind === 'fragment';
    const revision = revisionOf(piece);
    const hasEvents = kind === 'events' || kind === 'fragment';
    // A replica that has not reached the watch's place has no progress to tell.
    if (hasEvents || (kind === 'progress' && this.#isProgressWanted && revision >= this.#revision)) {
      if (hasEvents) this.#isIdle = false;
      else this.#isProgressWanted = false;
      this.#toldRevision = revision;
      await this.#options.send(piece);
    }
    if (revision > this.#revision) this.#revision = revision;
    if (this.#readers.length === 0) return;
    const reached = this.#readers.filter((reader) => reader.revision <= this.#revision);
    this.#readers = this.#readers.filter((reader) => reader.revision > this.#revision);
    for (const { resolve } of reached) resolve();
  }

  async #askProgress(): Promise<void> {
    const { machine } = this.#options;
    const { create, encode } = coordinationpb.Query;
    const query = encode(create({ watchProgress: { watchId: this.#machineId } }));
    await (this.#stream?.isLocal === true ? machine.readHere(query) : machine.read(query)).catch(() => {});
  }
}

const createdTag = 0x18;
const canceledTag = 0x20;
const fragmentTag = 0x38;

/** The kind of a piece from the machine, read from the field right after the header. */
function kindOf(piece: Uint8Array): 'created' | 'end' | 'events' | 'fragment' | 'progress' {
  const next = piece[2 + (piece[1] ?? 0)];
  if (next === undefined) return 'progress';
  if (next === createdTag) return 'created';
  if (next === fragmentTag) return 'fragment';
  return next === canceledTag ? 'end' : 'events';
}
