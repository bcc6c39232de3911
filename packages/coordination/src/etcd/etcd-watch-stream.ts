import { etcdserverpb } from '@flotilla/protocol';
import { grpcStatus } from '@flotilla/rpc';
import { type OpenStream, statusError } from '@flotilla/rpc/internal';
import { type Runtime, whenAborted } from '@flotilla/runtime';
import type { EtcdStream } from './etcd-connection.ts';

/** Responses that may wait for the reader before the server has to. */
const roomForResponses = 8;

/** The result of a read from a stream: a response, nothing within the time, or nothing because the reader was woken. */
export type Received = etcdserverpb.WatchResponse | 'nothing' | 'woken';

/**
 * A watch stream as one reader sees it: responses are fetched, not pushed, and while nobody fetches the flow control of HTTP/2
 * holds the server back.
 */
export class EtcdWatchStream {
  readonly #stream: OpenStream<etcdserverpb.WatchRequest> | undefined;
  readonly #runtime: Runtime;
  readonly #responses: etcdserverpb.WatchResponse[] = [];
  #ended: { readonly error: unknown } | undefined;
  #woken = false;
  #wake: () => void = () => undefined;

  constructor(stream: EtcdStream, runtime: Runtime) {
    this.#runtime = runtime;
    try {
      this.#stream = stream.open({
        onMessage: (response) => {
          this.#responses.push(response);
          if (this.#responses.length >= roomForResponses) this.#stream?.pause();
          this.#wake();
        },
        onEnd: (failure) =>
          this.#end(failure?.cause ?? statusError(grpcStatus.UNAVAILABLE, 'the server ended the watch stream')),
      });
    } catch (error) {
      this.#end(error);
    }
  }

  send(request: Partial<etcdserverpb.WatchRequest>): void {
    if (this.#ended === undefined) this.#stream?.write(etcdserverpb.WatchRequest.create(request));
  }

  /** Has the `receive` that is under way, or else the next one, come back with `woken`. */
  wake(): void {
    this.#woken = true;
    this.#wake();
  }

  /**
   * The next response. Rejects with the error that the stream ended with, once all that came before it was fetched, and with
   * the signal's reason.
   */
  async receive(timeoutMs: number, signal: AbortSignal): Promise<Received> {
    if (this.#responses.length === 0 && this.#ended === undefined && !this.#woken) {
      await this.#something(timeoutMs, signal);
    }
    signal.throwIfAborted();
    if (this.#woken) {
      this.#woken = false;
      return 'woken';
    }
    const response = this.#responses.shift();
    if (response === undefined) {
      if (this.#ended !== undefined) throw this.#ended.error;
      return 'nothing';
    }
    if (this.#responses.length === 0) this.#stream?.resume();
    return response;
  }

  close(): void {
    this.#ended ??= { error: new Error('the stream is closed') };
    this.#stream?.cancel();
  }

  #end(error: unknown): void {
    this.#ended ??= { error };
    this.#wake();
  }

  #something(timeoutMs: number, signal: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      const done = (): void => {
        timer.cancel();
        unlisten();
        this.#wake = () => undefined;
        resolve();
      };
      const timer = this.#runtime.timers.after(timeoutMs, done);
      const unlisten = whenAborted(signal, () => this.#runtime.timers.defer(done));
      this.#wake = done;
    });
  }
}
