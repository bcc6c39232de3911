import { eraftpb, flotillapb, type raft_serverpb } from '@flotilla/protocol';
import type { BatchStream, Connection, StreamEvents } from '@flotilla/rpc';
import { backoffMs, Deadline, type Runtime, type TimerHandle } from '@flotilla/runtime';
import type { TransportConfig } from '../config.ts';
import { connectToPeer } from './peer-connection.ts';
import { isSignOfLife, raftOpening } from './raft-protocol.ts';

/** Finds the address of a store, `host:port`; `undefined` when no such store exists. */
export type StoreResolver = (storeId: number, signal: AbortSignal) => Promise<string | undefined>;

/** The options of a stream to one store. */
export interface TransportStreamOptions {
  readonly storeId: number;
  readonly clusterId: number;
  readonly resolve: StoreResolver;
  readonly config: TransportConfig;
  readonly runtime: Runtime;
  /** Called when the store could not be reached, or was lost; once for each failure. */
  readonly onUnreachable: (storeId: number) => void;
  /** Called when a connection ends that had been open for more than twice `reconnectMaxMs`. */
  readonly onLost?: ((storeId: number) => void) | undefined;
}

/** A message was queued, or why not. */
export type QueueOutcome = 'accepted' | 'full' | 'unknownStore' | 'closed';

/**
 * The most that one frame holds. A frame costs as much as several dozen small messages to encode, and the heartbeats of
 * many regions are small; large appends gain nothing from company.
 */
const maxBatchMessages = 512;
const maxBatchBytes = 256 * 1024;
/**
 * How long a commit notice, an append without entries, waits for another message. It tells a follower the commit index,
 * which the next append does as well. Sent at once, such notices and their answers are half of all messages of a busy
 * region. Any other message takes the notice along, so reads at a follower do not wait.
 */
const commitNoticeDelayMs = 2;

type Link = BatchStream<flotillapb.RaftMessageBatch>;

const { MsgAppend } = eraftpb.MessageType;

/**
 * The stream of raft messages to one store, which connects by itself and again after a failure.
 *
 * Messages wait in a bounded queue while the connection is being made or is slower than we are. When it is lost, what
 * waits is dropped: it is old by the time the next one stands, and raft sends again what matters.
 */
export class TransportStream {
  readonly #options: TransportStreamOptions;
  readonly #queue: raft_serverpb.RaftMessage[] = [];
  #queuedBytes = 0;
  #state: 'idle' | 'connecting' | 'open' | 'blocked' | 'waiting' | 'closed' = 'idle';
  /** Failures in a row; a stream that stood for a while ends the row. */
  #failures = 0;
  #openedAtMs: number | undefined;
  #isUnknownStore = false;
  #isFlushDue = false;
  /** Whether anything waits that must not wait for company. */
  #mustFlush = false;
  /** Whether another message has been queued since the store's last sign of life. */
  #hasTraffic = false;
  #lateFlush: TimerHandle | undefined;
  #connection: Connection | undefined;
  #link: Link | undefined;
  #reconnect: TimerHandle | undefined;
  readonly #closing = new AbortController();

  constructor(options: TransportStreamOptions) {
    this.#options = options;
  }

  /** Messages that wait. */
  get queued(): number {
    return this.#queue.length;
  }

  /** Queues a message; never blocks and never throws. */
  send(message: raft_serverpb.RaftMessage): QueueOutcome {
    const { config } = this.#options;
    if (this.#state === 'closed') return 'closed';
    // A store that was just lost takes nothing until it is tried again, so that raft learns that its messages do not arrive.
    if (this.#state === 'waiting') return this.#isUnknownStore ? 'unknownStore' : 'full';
    this.#dropOutdatedNotice(message);
    const bytes = entryBytes(message);
    const isFull =
      this.#queue.length >= config.maxQueuedMessages ||
      (this.#queue.length > 0 && this.#queuedBytes + bytes > config.maxQueuedBytes);
    if (isFull) return 'full';
    this.#queue.push(message);
    this.#queuedBytes += bytes;
    // The other store takes any message as a sign of life. So where messages flow, a sign leaves with the next one, or with the next sign.
    const isSign = isSignOfLife(message);
    const waitsForCompany = isSign && this.#hasTraffic;
    this.#hasTraffic = !isSign;
    if (this.#state === 'idle') void this.#connect();
    else if (this.#state === 'open' && isCommitNotice(message)) this.#flushLater();
    else if (this.#state === 'open' && !waitsForCompany) this.#flushSoon();
    return 'accepted';
  }

  /** Drops what waits and ends the connection. */
  close(): void {
    if (this.#state === 'closed') return;
    this.#state = 'closed';
    this.#dropQueue();
    this.#reconnect?.cancel();
    this.#lateFlush?.cancel();
    this.#closing.abort(new Error('the transport was closed'));
    this.#disconnect();
  }

  async #connect(): Promise<void> {
    this.#state = 'connecting';
    const address = await this.#resolveAddress();
    if (this.#state !== 'connecting') return;
    if (address === undefined) {
      this.#onFailure();
      return;
    }
    const link = await this.#openLink(address);
    if (this.#state !== 'connecting') {
      link?.cancel();
      return;
    }
    if (link === undefined) {
      this.#onFailure();
      return;
    }
    this.#link = link;
    this.#openedAtMs = this.#options.runtime.clock.monotonicMs();
    this.#state = 'open';
    this.#flush();
  }

  async #openLink(address: string): Promise<Link | undefined> {
    const { runtime, storeId } = this.#options;
    let link: Link | undefined;
    const events: StreamEvents<raft_serverpb.Done> = {
      onDrain: () => {
        if (this.#state !== 'blocked') return;
        this.#state = 'open';
        this.#flush();
      },
      onEnd: (failure) => {
        runtime.logger.debug('a raft connection ended', { toStoreId: storeId, address, error: failure?.cause });
        if (link !== undefined && this.#link === link) this.#onFailure();
      },
      // The end of this link must not count as the loss of the store, which would bring an election forward.
      onRetired: () => {
        if (link === undefined || this.#link !== link) return;
        this.#disconnect();
        void this.#connect();
      },
    };
    try {
      this.#connection = connectToPeer(address, this.#options);
      link = await this.#connection.oneWayBatches(flotillapb.RaftMessageBatch, raftOpening, events);
      return link;
    } catch (error) {
      runtime.logger.debug('a store could not be reached', { toStoreId: storeId, address, error });
      return undefined;
    }
  }

  async #resolveAddress(): Promise<string | undefined> {
    const { runtime, config, storeId, resolve } = this.#options;
    using deadline = new Deadline(runtime, { timeoutMs: config.resolveTimeoutMs, signal: this.#closing.signal });
    try {
      const address = await resolve(storeId, deadline.signal);
      this.#isUnknownStore = address === undefined;
      return address;
    } catch (error) {
      this.#isUnknownStore = false;
      runtime.logger.debug("a store's address could not be found", { toStoreId: storeId, error });
      return undefined;
    }
  }

  /** Messages of one turn of the event loop leave together. */
  #flushSoon(): void {
    this.#mustFlush = true;
    if (this.#isFlushDue) return;
    this.#isFlushDue = true;
    this.#options.runtime.timers.defer(() => {
      this.#isFlushDue = false;
      this.flush();
    });
  }

  #flushLater(): void {
    this.#lateFlush ??= this.#options.runtime.timers.after(commitNoticeDelayMs, () => {
      this.#lateFlush = undefined;
      if (this.#state === 'open') this.#flush();
    });
  }

  /** An append tells the commit index too, so that a notice to the same peer right before it is not needed. */
  #dropOutdatedNotice(next: raft_serverpb.RaftMessage): void {
    const last = this.#queue.at(-1);
    if (last === undefined || !isCommitNotice(last) || next.message?.msgType !== MsgAppend) return;
    if (last.regionId !== next.regionId || last.toPeer?.id !== next.toPeer?.id) return;
    this.#queue.pop();
    this.#queuedBytes -= entryBytes(last);
  }

  /** Sends what waits, unless all of it waits for company. */
  flush(): void {
    if (this.#state === 'open' && this.#mustFlush) this.#flush();
  }

  #flush(): void {
    const link = this.#link;
    if (link === undefined) return;
    this.#mustFlush = false;
    this.#lateFlush?.cancel();
    this.#lateFlush = undefined;
    let sent = 0;
    while (sent < this.#queue.length && this.#state === 'open') {
      const end = this.#endOfBatch(sent);
      const messages = this.#queue.slice(sent, end);
      sent = end;
      if (!link.write({ messages })) this.#state = 'blocked';
    }
    this.#queue.splice(0, sent);
  }

  /** Where the batch ends that begins at `start` of the queue; takes what it holds off the bytes that wait. */
  #endOfBatch(start: number): number {
    let bytes = 0;
    let end = start;
    for (; end < this.#queue.length && end - start < maxBatchMessages; end += 1) {
      const size = entryBytes(this.#queue[end]!);
      if (end > start && bytes + size > maxBatchBytes) break;
      bytes += size;
    }
    this.#queuedBytes -= bytes;
    return end;
  }

  #onFailure(): void {
    const { runtime, config, storeId, onUnreachable } = this.#options;
    this.#disconnect();
    this.#dropQueue();
    const { clock } = runtime;
    if (this.#openedAtMs !== undefined && clock.monotonicMs() - this.#openedAtMs > 2 * config.reconnectMaxMs) {
      this.#failures = 0;
      this.#options.onLost?.(storeId);
    }
    this.#openedAtMs = undefined;
    const bounds = { backoffInitialMs: config.reconnectInitialMs, backoffMaxMs: config.reconnectMaxMs };
    this.#failures += 1;
    this.#state = 'waiting';
    this.#reconnect = runtime.timers.after(backoffMs(this.#failures, bounds, runtime.random), () => {
      this.#state = 'idle';
    });
    onUnreachable(storeId);
  }

  #disconnect(): void {
    this.#link?.cancel();
    this.#link = undefined;
    this.#connection?.close();
    this.#connection = undefined;
  }

  #dropQueue(): void {
    this.#queue.length = 0;
    this.#queuedBytes = 0;
  }
}

function isCommitNotice({ message }: raft_serverpb.RaftMessage): boolean {
  return message?.msgType === MsgAppend && message.entries.length === 0;
}

function entryBytes({ endKey, message, startKey }: raft_serverpb.RaftMessage): number {
  let bytes = 64 + startKey.length + endKey.length;
  for (const entry of message?.entries ?? []) bytes += entry.data.length + 32;
  return bytes;
}
