import type { CodedMethod } from '@flotilla/protocol';
import { RequestError } from '@flotilla/rpc';
import { type CallContext, type ServiceMethod, type ServiceStream, serveServerStream } from '@flotilla/rpc/server';
import { whenAborted } from '@flotilla/runtime';
import { type Caller, callerOf } from '../access/caller.ts';

/** A source of answers that is pulled at the reader's pace. */
export interface LocalStream<Message> {
  /** The next message, once there is one; `undefined` at the end, and never after that. One call at a time. */
  next(): Promise<Message | undefined>;
  /** Once it has ended: whether it was cut off, and may go on elsewhere. */
  readonly isCutOff: boolean;
  /** Ends it; a `next` that waits resolves with `undefined`. */
  close(): void;
}

/** Serves server-streaming methods. The next answer is pulled only when the previous one has been sent. */
export class ServedStreams {
  readonly #context: CallContext;
  readonly #open = new Set<LocalStream<unknown>>();
  #isDraining = false;

  constructor(context: CallContext) {
    this.#context = context;
  }

  /** Serves a method by the streams that `open` makes; what it throws becomes the call's status. */
  serve<Request, Response>(
    method: CodedMethod<Request, Response>,
    open: (request: Request) => LocalStream<Response>,
  ): ServiceMethod {
    return serveServerStream(method, this.#context, async (request, call) => {
      if (this.#isDraining) throw new RequestError('unavailable', 'the store is shutting down');
      await this.#forward(openAdmitted(callerOf(call), method.path, request, open), call);
    });
  }

  /** Cuts every stream off, so that the server can shut down. */
  drain(): void {
    this.#isDraining = true;
    for (const stream of [...this.#open]) stream.close();
  }

  async #forward<Response>(stream: LocalStream<Response>, call: ServiceStream<Response>): Promise<void> {
    const { signal } = call;
    this.#open.add(stream);
    whenAborted(signal, () => stream.close());
    try {
      for (let message = await stream.next(); message !== undefined && !signal.aborted; message = await stream.next())
        await call.send(message);
    } finally {
      this.#open.delete(stream);
      stream.close();
    }
    signal.throwIfAborted();
    if (this.#isDraining) throw new RequestError('unavailable', 'the store is shutting down');
    if (stream.isCutOff) throw new RequestError('unavailable', 'the stream can be resumed at another store');
  }
}

/** Opens a stream if the caller may read it. Once the caller may not any more, the stream's `next` rejects with the refusal. */
export function openAdmitted<Request, Response>(
  caller: Caller | undefined,
  path: string,
  request: Request,
  open: (request: Request) => LocalStream<Response>,
): LocalStream<Response> {
  if (caller === undefined) return open(request);
  const stream = open(caller.admit(path, request));
  let refusal: unknown;
  const stop = caller.whileAdmitted(path, request, (error) => {
    refusal = error;
    stream.close();
  });
  return {
    async next() {
      const message = await stream.next();
      if (refusal !== undefined) throw refusal;
      if (message === undefined) stop();
      return message;
    },
    get isCutOff() {
      return stream.isCutOff;
    },
    close() {
      stop();
      stream.close();
    },
  };
}
