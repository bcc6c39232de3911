import type { flotillapb } from '@flotilla/protocol';
import type { FollowEvent, FollowStream } from './follow-stream.ts';
import type { StoreStream, StreamEvent } from './store-channels.ts';

type Piece = flotillapb.MachinePiece;

/** The dependencies of a subscription over a shared stream. */
export interface SharedStoreStreamOptions {
  readonly request: flotillapb.MachineSubscribeRequest;
  /** Gives the stream that the store's subscriptions share. */
  readonly connect: (signal: AbortSignal) => Promise<FollowStream>;
  /** Subscribes over a stream of its own, for servers of a version without the shared one. */
  readonly openAlone: () => StoreStream<Piece>;
  /** Called when the store could not be reached, or was lost. */
  readonly onLost: () => void;
}

/** A subscription that shares its stream with the others of this client at the same store. */
export class SharedStoreStream implements StoreStream<Piece> {
  readonly #options: SharedStoreStreamOptions;
  readonly #closing = new AbortController();
  readonly #opened: Promise<{ next(): Promise<FollowEvent>; close(): void } | undefined>;
  #alone: StoreStream<Piece> | undefined;
  #end: StreamEvent<Piece> | undefined;

  constructor(options: SharedStoreStreamOptions) {
    this.#options = options;
    this.#opened = this.#open();
  }

  async next(): Promise<StreamEvent<Piece>> {
    const followed = await this.#opened;
    if (this.#alone !== undefined) return this.#alone.next();
    if (this.#end !== undefined || followed === undefined) return this.#end ?? closed;
    const event = await followed.next();
    if (event.type === 'unsupported') {
      if (this.#closing.signal.aborted) return closed;
      this.#alone = this.#options.openAlone();
      return this.#alone.next();
    }
    if (event.type !== 'message') this.#end = event;
    if (event.type === 'broken' && !this.#closing.signal.aborted) this.#options.onLost();
    return event;
  }

  close(): void {
    this.#closing.abort(closed.cause);
    this.#alone?.close();
    void this.#opened.then((followed) => followed?.close());
  }

  async #open(): Promise<{ next(): Promise<FollowEvent>; close(): void } | undefined> {
    const { connect, onLost, openAlone, request } = this.#options;
    const { signal } = this.#closing;
    try {
      const shared = await connect(signal);
      if (signal.aborted) return undefined;
      if (!shared.isUnsupported) return shared.follow(request);
      this.#alone = openAlone();
    } catch (cause) {
      if (!signal.aborted) onLost();
      this.#end = { type: 'broken', cause };
    }
    return undefined;
  }
}

const closed = { type: 'broken', cause: new Error('the stream was closed') } as const;
