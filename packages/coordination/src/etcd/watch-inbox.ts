import type { etcdserverpb } from '@flotilla/protocol';

/** What a stream tells one of its watches. */
export type Delivery =
  /** A response of the server for this watch. */
  | { readonly type: 'response'; readonly response: etcdserverpb.WatchResponse }
  /** All events up to `revision` have been delivered. */
  | { readonly type: 'progress'; readonly revision: bigint }
  /** The watch has lost its place on the stream, and has to be created anew. With `error`, the server or the connection has failed it. */
  | { readonly type: 'end'; readonly error?: unknown };

/** Bytes that may wait for one watch's reader. */
const roomBytes = 1024 * 1024;
/** About what a delivery or an event takes in memory beside its keys and values. */
const overheadBytes = 256;

/** What a shared stream has received for one watch. The stream never waits for a reader, so it drops a watch whose inbox is full. */
export class WatchInbox {
  readonly #deliveries: Delivery[] = [];
  #bytes = 0;
  #reader: ((delivery: Delivery) => void) | undefined;

  get isFull(): boolean {
    return this.#bytes >= roomBytes;
  }

  push(delivery: Delivery): void {
    const reader = this.#reader;
    this.#reader = undefined;
    if (reader !== undefined) {
      reader(delivery);
      return;
    }
    this.#deliveries.push(delivery);
    this.#bytes += bytesOf(delivery);
  }

  /** The next delivery. One call at a time, and none after the end. */
  take(): Promise<Delivery> {
    const delivery = this.#deliveries.shift();
    if (delivery !== undefined) {
      this.#bytes -= bytesOf(delivery);
      return Promise.resolve(delivery);
    }
    return new Promise((resolve) => {
      this.#reader = resolve;
    });
  }
}

function bytesOf(delivery: Delivery): number {
  const events = delivery.type === 'response' ? delivery.response.events : [];
  return events.reduce(
    (sum, { kv, prevKv }) =>
      sum + overheadBytes + (kv?.key.length ?? 0) + (kv?.value.length ?? 0) + (prevKv?.value.length ?? 0),
    overheadBytes,
  );
}
