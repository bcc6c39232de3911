import { etcdserverpb } from '@flotilla/protocol';
import { BackendError } from '../backend/backend-error.ts';
import { encodeRequest } from '../backend/wire-message.ts';
import type { EtcdConnection, EtcdRoute } from './etcd-connection.ts';
import { EtcdWatchStream, type Subscription } from './etcd-watch-stream.ts';

/** Servers and proxies limit the streams of a connection, mostly to 100 or more, and every call needs one. */
const maxStreams = 4;

/**
 * The streams on which a backend's watches lie. Mostly there is one. A stream keeps the connection and the token that it began with, so
 * new watches need another when either has changed. They also avoid a stream that has to fall quiet.
 *
 * Invariant: at most `maxStreams` are open, however many watches there are.
 */
export class EtcdWatchStreams {
  readonly #connection: EtcdConnection;
  #streams: EtcdWatchStream[] = [];

  constructor(connection: EtcdConnection) {
    this.#connection = connection;
  }

  /**
   * Puts a watch on a stream to the endpoint that seems best, in one attempt.
   *
   * @throws {BackendError} `unavailable` when it cannot be reached; errors of the server are delivered to the subscription.
   */
  async subscribe(request: etcdserverpb.WatchCreateRequest, signal: AbortSignal): Promise<Subscription> {
    // A request that cannot be encoded must not fail in the turn of another watch.
    encodeRequest(() => etcdserverpb.WatchCreateRequest.encode(request));
    return this.#streamFor(await this.#connection.route({ signal })).subscribe(request);
  }

  #streamFor(route: EtcdRoute): EtcdWatchStream {
    if (!route.client.isOpen) throw new BackendError('unavailable', 'the connection has ended');
    this.#streams = this.#streams.filter((stream) => stream.size > 0);
    const fits = ({ route: { client, token } }: EtcdWatchStream) => client === route.client && token === route.token;
    const ready = this.#streams.find((stream) => fits(stream) && !stream.isStarved);
    if (ready !== undefined) return ready;
    if (this.#streams.length === maxStreams) {
      const [smallest] = this.#streams.filter((stream) => !fits(stream)).sort((one, other) => one.size - other.size);
      // The busy watches gather on the last stream, so that the others fall quiet.
      if (smallest === undefined) return this.#streams.at(-1) as EtcdWatchStream;
      smallest.close();
      this.#streams = this.#streams.filter((stream) => stream !== smallest);
    }
    const { runtime, settings } = this.#connection;
    const stream = new EtcdWatchStream(route, runtime, settings.requestTimeoutMs);
    this.#streams.push(stream);
    return stream;
  }
}
