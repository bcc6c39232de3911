import { flotillapb } from '@flotilla/protocol';
import { type CallFailure, type Connection, grpcStatus, type OpenStream, statusError } from '@flotilla/rpc';
import type { Timers } from '@flotilla/runtime';
import { failedOutcome } from './call-failure.ts';
import type { StoreStream, StreamEvent } from './store-channels.ts';

/** The stream, from the moment that it is asked for. */
type Call = { open?: OpenStream<flotillapb.FollowBatch> };
type Piece = flotillapb.MachinePiece;
type End = Exclude<StreamEvent<never>, { type: 'message' }>;

/** Pieces that may be on their way to a reader who has not asked for them yet. */
const readAhead = 2;

/** A subscription on the stream. */
class Follower {
  readonly id: number;
  readonly pieces: Piece[] = [];
  end: End | undefined;
  #waiting: (() => void) | undefined;

  constructor(id: number) {
    this.id = id;
  }

  take(piece: Piece): void {
    this.pieces.push(piece);
    this.wake();
  }

  finish(end: End): void {
    this.end ??= end;
    this.wake();
  }

  wake(): void {
    const waiting = this.#waiting;
    this.#waiting = undefined;
    waiting?.();
  }

  changed(): Promise<void> {
    return new Promise((resolve) => {
      this.#waiting = resolve;
    });
  }
}

/**
 * Subscriptions to the machines of one store, all over one stream, which is opened when it is first needed and again after a
 * failure. Each reader asks for pieces one by one, so that what is not read waits with the store.
 */
export class FollowStream {
  readonly #connection: Pick<Connection, 'stream'>;
  readonly #timers: Timers;
  readonly #followers = new Map<number, Follower>();
  #queue: flotillapb.Follow[] = [];
  #call: Call | undefined;
  #lastId = 0;
  #isFlushDue = false;
  #isBlocked = false;

  constructor(connection: Pick<Connection, 'stream'>, timers: Timers) {
    this.#connection = connection;
    this.#timers = timers;
  }

  /** Begins a subscription. */
  follow(subscribe: flotillapb.MachineSubscribeRequest): StoreStream<Piece> {
    this.#lastId += 1;
    const follower = new Follower(this.#lastId);
    const { id } = follower;
    this.#followers.set(id, follower);
    this.#say({ id, subscribe, pieces: readAhead, close: false });
    return {
      next: async () => {
        for (;;) {
          const piece = follower.pieces.shift();
          if (piece !== undefined) {
            if (follower.end === undefined) this.#say({ id, subscribe: undefined, pieces: 1, close: false });
            return { type: 'message', message: piece };
          }
          if (follower.end !== undefined) return follower.end;
          await follower.changed();
        }
      },
      close: () => {
        follower.pieces.length = 0;
        if (this.#followers.delete(id)) this.#say({ id, subscribe: undefined, pieces: 0, close: true });
        follower.finish({ type: 'broken', cause: new Error('the stream was closed') });
      },
    };
  }

  /** Ends all subscriptions. */
  close(): void {
    const call = this.#call;
    this.#fail(call, undefined);
    call?.open?.cancel();
  }

  #say(follow: flotillapb.Follow): void {
    this.#queue.push(follow);
    if (this.#isFlushDue) return;
    this.#isFlushDue = true;
    this.#timers.defer(() => {
      this.#isFlushDue = false;
      this.#flush();
    });
  }

  #flush(): void {
    if (this.#isBlocked || this.#queue.length === 0) return;
    if (this.#call === undefined && this.#followers.size === 0) {
      this.#queue = [];
      return;
    }
    this.#call ??= this.#open();
    const { open } = this.#call;
    if (open === undefined) return;
    const follows = this.#queue;
    this.#queue = [];
    for (let start = 0; start < follows.length; start += batchFollows) {
      this.#isBlocked = !open.write({ follows: follows.slice(start, start + batchFollows) });
    }
  }

  #open(): Call {
    const call: Call = {};
    const opening = this.#connection.stream(flotillapb.Machines.follow, {
      onMessage: ({ followed }) => {
        for (const one of followed) this.#take(one);
      },
      onDrain: () => {
        this.#isBlocked = false;
        this.#flush();
      },
      onRetired: () => this.close(),
      onEnd: (failure) => this.#fail(call, failure),
    });
    opening.then(
      (open) => {
        call.open = open;
        if (this.#call === call) this.#flush();
        else open.cancel();
      },
      (cause: unknown) => this.#fail(call, { type: 'notSent', cause }),
    );
    return call;
  }

  #take({ code, details, id, piece }: flotillapb.Followed): void {
    const follower = this.#followers.get(id);
    if (follower === undefined) return;
    if (piece !== undefined) {
      follower.take(piece);
      return;
    }
    this.#followers.delete(id);
    follower.finish(
      code === grpcStatus.OK ? { type: 'ended' } : endOf({ type: 'refused', cause: statusError(code, details) }),
    );
  }

  #fail(over: Call | undefined, failure: CallFailure | undefined): void {
    if (this.#call !== over) return;
    this.#call = undefined;
    this.#isBlocked = false;
    this.#queue = [];
    const end: End = { type: 'broken', cause: failure?.cause ?? new Error('the stream has ended') };
    const all = [...this.#followers.values()];
    this.#followers.clear();
    for (const follower of all) follower.finish(end);
  }
}

/** The most subscription requests in one message. Each asks for a watch, whose key has a few kilobytes at most. */
const batchFollows = 512;

/** Maps a stream's error to the event for its reader. A refusal stays a refusal; after any other error another store may serve. */
export function endOf(failure: CallFailure): End {
  const outcome = failedOutcome(failure);
  return outcome.type === 'refused' ? outcome : { type: 'broken', cause: failure.cause };
}
