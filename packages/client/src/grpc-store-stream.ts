import type { MethodDefinition } from '@flotilla/protocol';
import type { Connection, OpenStream, StreamEvents } from '@flotilla/rpc';
import { endOf } from './follow-stream.ts';
import type { StoreStream, StreamEvent } from './store-channels.ts';

/** How a stream is opened. */
export interface GrpcStoreStreamOptions<Request, Response> {
  readonly method: MethodDefinition<Request, Response>;
  readonly request: Request;
  /** Gives the connection to the store. */
  readonly connect: (signal: AbortSignal) => Promise<Pick<Connection, 'stream'>>;
  /** Called when the store could not be reached, or was lost. */
  readonly onLost: () => void;
}

type End = Exclude<StreamEvent<never>, { type: 'message' }>;

/** A stream of answers over gRPC, paused while nobody reads: HTTP/2 then tells the store to wait. */
export class GrpcStoreStream<Request, Response> implements StoreStream<Response> {
  readonly #options: GrpcStoreStreamOptions<Request, Response>;
  readonly #closing = new AbortController();
  #call: OpenStream<Request> | undefined;
  #messages: Response[] = [];
  #end: End | undefined;
  #waiting: (() => void) | undefined;

  constructor(options: GrpcStoreStreamOptions<Request, Response>) {
    this.#options = options;
    void this.#open();
  }

  async next(): Promise<StreamEvent<Response>> {
    while (true) {
      const message = this.#messages.shift();
      if (message !== undefined) return { type: 'message', message };
      if (this.#end !== undefined) return this.#end;
      this.#call?.resume();
      await new Promise<void>((resolve) => {
        this.#waiting = resolve;
      });
    }
  }

  close(): void {
    this.#messages = [];
    this.#closing.abort(new Error('the stream was closed'));
    this.#end = undefined;
    this.#finish({ type: 'broken', cause: this.#closing.signal.reason });
  }

  async #open(): Promise<void> {
    const { connect, method, onLost, request } = this.#options;
    const { signal } = this.#closing;
    const events: StreamEvents<Response> = {
      onMessage: (message) => {
        this.#messages.push(message);
        this.#call?.pause();
        this.#wake();
      },
      onEnd: (failure) => {
        if (failure !== undefined && !signal.aborted) onLost();
        this.#finish(failure === undefined ? { type: 'ended' } : endOf(failure));
      },
    };
    try {
      this.#call = await (await connect(signal)).stream(method, events, { signal });
      this.#call.write(request);
      this.#call.end();
    } catch (cause) {
      events.onEnd({ type: 'notSent', cause });
    }
  }

  #finish(end: End): void {
    this.#end ??= end;
    this.#wake();
  }

  #wake(): void {
    const waiting = this.#waiting;
    this.#waiting = undefined;
    waiting?.();
  }
}
