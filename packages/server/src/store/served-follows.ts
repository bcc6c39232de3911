import { flotillapb } from '@flotilla/protocol';
import { isInternal, RequestError, statusOf } from '@flotilla/rpc';
import {
  type CallContext,
  checkNamedCluster,
  decodeRequest,
  type ServiceMethod,
  type ServiceStream,
  serveMessages,
} from '@flotilla/rpc/server';
import type { Timers } from '@flotilla/runtime';
import { type Caller, callerOf } from '../access/caller.ts';
import type { MachineCalls } from './machine-calls.ts';
import { type LocalStream, openAdmitted } from './served-streams.ts';

type Call = ServiceStream<flotillapb.FollowedBatch>;

/** Pieces gathered in one turn leave as messages of about this size. */
const batchBytes = 1024 * 1024;

/**
 * Serves subscriptions to machines, many over one stream: a process with ten thousand watches would have as many streams otherwise,
 * and HTTP/2 keeps those beyond a limit waiting without a word. A subscription sends as many pieces as its reader has asked for, so
 * that one who reads slowly holds nobody up.
 */
export class ServedFollows {
  readonly #calls: MachineCalls;
  readonly #context: CallContext;
  readonly #timers: Timers;
  readonly #open = new Set<FollowStream>();
  #isDraining = false;

  constructor(calls: MachineCalls, context: CallContext, timers: Timers) {
    this.#calls = calls;
    this.#context = context;
    this.#timers = timers;
  }

  serve(): ServiceMethod {
    return serveMessages(flotillapb.Machines.follow, async (call) => {
      checkNamedCluster(call.namedCluster, this.#context.clusterId);
      if (this.#isDraining) throw shuttingDown();
      const stream = new FollowStream(call, this.#calls, this.#context, this.#timers);
      this.#open.add(stream);
      try {
        for await (const bytes of call.requests) stream.take(bytes);
      } finally {
        this.#open.delete(stream);
        stream.close();
      }
    });
  }

  /** Cuts every subscription off, so that the server can shut down. */
  drain(): void {
    this.#isDraining = true;
    for (const stream of [...this.#open]) stream.cutOff();
  }
}

function shuttingDown(): RequestError {
  return new RequestError('unavailable', 'the store is shutting down');
}

/** A subscription, and how many pieces its reader has asked for. */
interface Followed {
  readonly id: number;
  readonly stream: LocalStream<flotillapb.MachinePiece>;
  wanted: number;
  isSending: boolean;
}

/** The subscriptions of one stream. */
class FollowStream {
  readonly #call: Call;
  readonly #caller: Caller | undefined;
  readonly #calls: MachineCalls;
  readonly #context: CallContext;
  readonly #timers: Timers;
  readonly #followed = new Map<number, Followed>();
  #queue: flotillapb.Followed[] = [];
  #isFlushDue = false;
  #isBlocked = false;
  #hasEnded = false;

  constructor(call: Call, calls: MachineCalls, context: CallContext, timers: Timers) {
    this.#call = call;
    this.#caller = callerOf(call);
    this.#calls = calls;
    this.#context = context;
    this.#timers = timers;
  }

  /** Cuts off all subscriptions; they may continue at another replica. */
  cutOff(): void {
    this.close();
    this.#call.fail(shuttingDown());
  }

  /** @throws {RequestError} for a request that ends the stream. */
  take(bytes: Buffer): void {
    const { maxRequestBytes } = this.#context;
    for (const follow of decodeRequest(flotillapb.FollowBatch.decode, bytes).follows) {
      const size = follow.subscribe?.payload.length ?? 0;
      if (size > maxRequestBytes) {
        throw new RequestError('invalidArgument', `request: ${size} bytes, the limit is ${maxRequestBytes}`);
      }
      this.#follow(follow);
    }
  }

  #follow({ close, id, pieces, subscribe }: flotillapb.Follow): void {
    if (subscribe !== undefined && !this.#followed.has(id)) {
      try {
        const { path } = flotillapb.Machines.subscribe;
        const stream = openAdmitted(this.#caller, path, subscribe, (request) => this.#calls.subscribe(request));
        this.#followed.set(id, { id, stream, wanted: 0, isSending: false });
      } catch (error) {
        this.#tellEnd(id, error);
        return;
      }
    }
    const followed = this.#followed.get(id);
    if (followed === undefined) return;
    if (close) {
      this.#followed.delete(id);
      followed.stream.close();
      return;
    }
    followed.wanted += pieces;
    void this.#send(followed);
  }

  /** Sends pieces while some are available, the reader has asked for them, and the stream is not backed up. Never rejects. */
  async #send(followed: Followed): Promise<void> {
    if (followed.isSending) return;
    followed.isSending = true;
    const { id, stream } = followed;
    try {
      while (followed.wanted > 0 && !this.#isBlocked && this.#followed.get(id) === followed) {
        const piece = await stream.next();
        if (this.#followed.get(id) !== followed) return;
        if (piece === undefined) {
          this.#followed.delete(id);
          const isOver = !stream.isCutOff;
          this.#tellEnd(
            id,
            isOver ? undefined : new RequestError('unavailable', 'the stream can be resumed at another store'),
          );
          return;
        }
        followed.wanted -= 1;
        this.#push({ id, piece, code: 0, details: '' });
      }
    } catch (error) {
      this.#followed.delete(id);
      stream.close();
      this.#tellEnd(id, error);
    } finally {
      followed.isSending = false;
    }
  }

  #tellEnd(id: number, error: unknown): void {
    const { code, details } = error === undefined ? { code: 0, details: '' } : statusOf(error);
    if (isInternal({ code, details })) this.#context.logger.error('a subscription failed', { error });
    this.#push({ id, piece: undefined, code, details });
  }

  /** Messages of one turn of the event loop are sent together. */
  #push(followed: flotillapb.Followed): void {
    if (this.#hasEnded) return;
    this.#queue.push(followed);
    if (this.#isFlushDue) return;
    this.#isFlushDue = true;
    this.#timers.defer(() => {
      this.#isFlushDue = false;
      this.#flush();
    });
  }

  #flush(): void {
    if (this.#hasEnded) return;
    const waiting = this.#queue;
    this.#queue = [];
    let first = 0;
    let bytes = 0;
    for (const [position, { piece }] of waiting.entries()) {
      bytes += (piece?.payload.length ?? 0) + 32;
      if (bytes < batchBytes && position < waiting.length - 1) continue;
      const room = this.#call.send({ followed: waiting.slice(first, position + 1) });
      if (this.#call.isFull && !this.#isBlocked) void this.#blockUntil(room);
      first = position + 1;
      bytes = 0;
    }
  }

  async #blockUntil(room: Promise<void>): Promise<void> {
    this.#isBlocked = true;
    await room;
    this.#isBlocked = false;
    this.#flush();
    for (const followed of this.#followed.values()) void this.#send(followed);
  }

  /** Ends all subscriptions. */
  close(): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    const all = [...this.#followed.values()];
    this.#followed.clear();
    for (const { stream } of all) stream.close();
  }
}
