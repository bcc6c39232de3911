import type { MethodDefinition, metapb } from '@flotilla/protocol';
import type { Runtime } from '@flotilla/runtime';
import type { SchedulerClient } from '@flotilla/scheduler-client';
import type { RawClientConfig } from './config.ts';

/**
 * How one attempt ended.
 *
 * - `answered`: the store's response; it may still be a region's refusal. `waitedMs` is the request's wait for admission there.
 * - `notSent`: no connection could be made; nothing of the request has left, so that it certainly took no effect.
 * - `refused`: the store refused the request as such; it certainly took no effect.
 * - `broken`: the request was sent and no answer came; it may have taken effect.
 */
export type AttemptOutcome<Response> =
  { readonly type: 'answered'; readonly response: Response; readonly waitedMs?: number | undefined } | AttemptFailure;

/** How an attempt without an answer ended. */
export type AttemptFailure =
  | { readonly type: 'notSent'; readonly cause: unknown }
  | { readonly type: 'refused'; readonly isInvalid: boolean; readonly cause: Error }
  | { readonly type: 'broken'; readonly cause: unknown };

/**
 * An event of a stream.
 *
 * - `message`: the next answer.
 * - `ended`: the store has ended it, and there is no more.
 * - `refused`: the store refused the request as such.
 * - `broken`: no connection, or it was lost, or the store cannot go on with the stream; another may.
 */
export type StreamEvent<Response> =
  | { readonly type: 'message'; readonly message: Response }
  | { readonly type: 'ended' }
  | { readonly type: 'refused'; readonly isInvalid: boolean; readonly cause: Error }
  | { readonly type: 'broken'; readonly cause: unknown };

/** Answers to one request as they come, read at the reader's pace: what is not read waits with the store. */
export interface StoreStream<Response> {
  /** One call at a time; after any event but `message`, the same again. Never rejects. */
  next(): Promise<StreamEvent<Response>>;
  /** Ends it: a `next` that waits, and every one to come, is `broken`. */
  close(): void;
}

/** How a command ended; `unsupported` when the store turns out not to take it this way, and has not begun with it. */
export type CommandOutcome<Response = Uint8Array> = AttemptOutcome<Response> | 'unsupported';

/** A connection that stands, and takes requests without a promise, a signal or a timer for each. */
export interface OpenCommands<Pending = unknown> {
  /** Whether requests of a method can go this way. */
  takes(method: { readonly path: string }): boolean;
  /** Sends a request once. `settle` hears later how it ended, unless it is given up. */
  start<Request, Response>(
    method: MethodDefinition<Request, Response>,
    request: Request,
    settle: (outcome: CommandOutcome<Response>) => void,
  ): Pending;
  /** Stops waiting for a request. Returns `false` if it was never sent. */
  giveUp(pending: Pending): boolean | undefined;
}

/** How requests reach stores. */
export interface StoreChannels {
  /** Sends one request once. Never rejects. `timeoutMs` bounds the time from sending to the answer. */
  attempt<Request, Response>(
    storeId: number,
    method: MethodDefinition<Request, Response>,
    request: Request,
    signal: AbortSignal,
    timeoutMs?: number,
  ): Promise<AttemptOutcome<Response>>;
  /** Opens a stream of answers to one request. Never throws; what goes wrong is its end. */
  stream<Request, Response>(
    storeId: number,
    method: MethodDefinition<Request, Response>,
    request: Request,
  ): StoreStream<Response>;
  /** The connection for first attempts at a store; `undefined` while none stands, or the store is in doubt. */
  commandsTo?(storeId: number): OpenCommands | undefined;
  /** Whether a store has answered any request a moment ago. Where channels cannot tell, a request whose answer is late is sent again. */
  isAnswering?(storeId: number): boolean;
  /** Tells some store that the client has refused so many calls for overload. */
  noteRefusedCalls?(calls: number): void;
  /** Marks a store's address to be looked up again: the store could not be reached, or another store answered there. */
  doubt(storeId: number): void;
  /** Takes the addresses of stores from a list that has just been asked for, so that their first requests need no look-up. */
  expect?(stores: Promise<readonly metapb.Store[]>): void;
  close(): void;
}

/** The dependencies of calls that go to stores rather than to regions. */
export interface StoreCallParts {
  readonly schedulerClient: SchedulerClient;
  readonly channels: StoreChannels;
  readonly config: RawClientConfig;
  readonly runtime: Runtime;
}
