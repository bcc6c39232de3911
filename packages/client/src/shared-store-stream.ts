import type { flotillapb } from '@flotilla/protocol';
import type { FollowStream } from './follow-stream.ts';
import type { StoreStream, StreamEvent } from './store-channels.ts';

type Piece = flotillapb.MachinePiece;

/** The dependencies of a subscription over a shared stream. */
export interface SharedStoreStreamOptions {
  readonly request: flotillapb.MachineSubscribeRequest;
  /** Gives the stream that the store's subscriptions share. */
  readonly connect: (signal: AbortSignal) => Promise<FollowStream>;
  /** Called when the store could not be reached, or was lost. */
  readonly onLost: () => void;
}

/** A subscription that shares its stream with the others of this client at the same store. */
export class SharedStoreStream implements StoreStream<Piece> {
  readonly #options: SharedStoreStreamOptions;
  readonly #closing = new AbortController();
  readonly #opened: Promise<StoreStream<Piece> | undefined>;
  #end: StreamEvent<Piece> | undefined;

  constructor(options: SharedStoreStreamOptions) {
    this.#options = options;
    this.#opened = this.#open();
  }

  async next(): Promise<StreamEvent<Piece>> {
    const followed = await this.#opened;
    if (this.#end !== undefined || followed === undefined) return this.#end ?? closed;
    const event = await followed.next();
    if (event.type !== 'message') this.#end = event;
    if (event.type === 'broken' && !this.#closing.signal.aborted) this.#options.onLost();
    return event;
  }

  close(): void {
    this.#closing.abort(closed.cause);
    void this.#opened.then((followed) => followed?.close());
  }

  async #open(): Promise<StoreStream<Piece> | undefined> {
    const { connect, onLost, request } = this.#options;
    const { signal } = this.#closing;
    try {
      const shared = await connect(signal);
      if (!signal.aborted) return shared.follow(request);
    } catch (cause) {
      if (!signal.aborted) onLost();
      this.#end = { type: 'broken', cause };
    }
    return undefined;
  }
}

const closed = { type: 'broken', cause: new Error('the stream was closed') } as const;
