import type { kvrpcpb, MethodDefinition, raft_cmdpb } from '@flotilla/protocol';
import { type ClientInfo, hasCode, type Runtime } from '@flotilla/runtime';
import { type AttemptLimits, withinLimits } from './attempt-limits.ts';
import type { AttemptOutcome, StoreStream, StreamEvent } from './store-channels.ts';

/** What the sender of a request has to do with the request's wait for admission. */
export interface LocalSender {
  /** Stands for the client, where one caller passes on the requests of several. */
  readonly client?: object | undefined;
  /** Who that client is. */
  readonly clientInfo?: ClientInfo | undefined;
  readonly maxWaitMs?: number | undefined;
  /** Hears how long the request has waited, if it had to. */
  onWaited?(waitedMs: number): void;
  /** Whether the sender has given up meanwhile. */
  isGone?(): boolean;
}

/** The reads of a snapshot that a store of this process answers in the call itself. The client sends a request for whatever they leave. They never throw. */
export interface LeaderReads {
  /** The answers for the first keys, none of which has an error. */
  get(context: kvrpcpb.Context, keys: readonly Uint8Array[], version: bigint): readonly kvrpcpb.GetResponse[];
  /** An answer without any error, or `undefined`. */
  scan(request: kvrpcpb.ScanRequest): kvrpcpb.ScanResponse | undefined;
}

/**
 * A store in this process, whose calls go to it directly. The store may keep the bytes of a request, so that a client sends only bytes
 * that it has copied from its caller and never changes. The bytes of an answer go to the caller as they are.
 */
export interface LocalStore {
  readonly storeId: number;
  readonly leaderReads?: LeaderReads | undefined;
  /** Whether the store is its whole cluster. It then loses no request, so none is repeated and a write is awaited beyond its deadline. */
  readonly isAlone?: boolean | undefined;
  /** Whether a timestamp was given to a process that is known to be dead, so that nobody need wait for what that process has begun. */
  readonly isOfDeadProcess?: ((timestamp: bigint) => boolean) | undefined;
  /**
   * Answers a request of the method at `path` as the store's server would; `undefined` when that method has to go through the
   * server. Rejects with an error whose `code` is `invalidArgument` for a request that is out of its limits, and `notSent` for one that
   * has not reached the store and may be repeated.
   */
  call(path: string, request: unknown, sender?: LocalSender): Promise<unknown> | undefined;
  /**
   * Runs a command as the store's regions take it: the fast path for single keys. `hear` is called once with the answer, perhaps at
   * once. An error of the response's header that is not `outcomeUnknown` means that it took no effect.
   */
  execute?(
    command: raft_cmdpb.RaftCmdRequest,
    hear: (result: { readonly response: raft_cmdpb.RaftCmdResponse }) => void,
    sender?: LocalSender,
  ): void;
  /** Hears that the client has refused so many calls for overload. */
  noteRefusedCalls?(calls: number): void;
  /** Opens a stream in the same way; may throw what `call` rejects with. */
  stream?(path: string, request: unknown): LocalStream | undefined;
}

/** A stream of answers that comes from this process. */
export interface LocalStream {
  /** The next message; `undefined` at the end. One call at a time. */
  next(): Promise<unknown>;
  /** Once it has ended: whether it may go on elsewhere. */
  readonly isCutOff: boolean;
  close(): void;
}

/** Tells `hear` how a call of a store of this process ends. */
export function followLocalCall<Response>(
  answer: Promise<unknown>,
  hear: (outcome: AttemptOutcome<Response>) => void,
): void {
  answer.then(
    (response) => hear({ type: 'answered', response: response as Response }),
    (error: unknown) => hear(hasCode(error, 'notSent') ? { type: 'notSent', cause: error } : refusalOf(error)),
  );
}

/** Asks a store of this process once; `undefined` when the method has to go through the store's server. Never rejects. */
export function attemptLocally<Request, Response>(
  store: LocalStore,
  method: MethodDefinition<Request, Response>,
  request: Request,
  limits: AttemptLimits,
  runtime: Pick<Runtime, 'clock' | 'timers'>,
): Promise<AttemptOutcome<Response>> | undefined {
  if (limits.signal.aborted) return Promise.resolve({ type: 'notSent', cause: limits.signal.reason });
  let waitedMs: number | undefined;
  let isGone = false;
  const onWaited = (ms: number): void => {
    waitedMs = ms;
  };
  const answer = store.call(method.path, request, { onWaited, isGone: () => isGone });
  if (answer === undefined) return undefined;
  return withinLimits<AttemptOutcome<Response>>(runtime, limits, (hear) => {
    followLocalCall<Response>(answer, (outcome) =>
      hear(outcome.type === 'answered' && waitedMs !== undefined ? { ...outcome, waitedMs } : outcome),
    );
    return () => {
      isGone = true;
      return true;
    };
  });
}

/** Opens a stream of a store of this process; `undefined` when the method has to go through the store's server. */
export function streamLocally<Request, Response>(
  store: LocalStore,
  method: MethodDefinition<Request, Response>,
  request: Request,
): StoreStream<Response> | undefined {
  let stream: LocalStream | undefined;
  try {
    stream = store.stream?.(method.path, request);
  } catch (error) {
    return endedStream(refusalOf(error));
  }
  if (stream === undefined) return undefined;
  const local = stream;
  let end: StreamEvent<Response> | undefined;
  return {
    async next() {
      if (end !== undefined) return end;
      const message = (await local.next()) as Response | undefined;
      if (message !== undefined && end === undefined) return { type: 'message', message };
      end ??= local.isCutOff
        ? { type: 'broken', cause: new Error('the store has ended the stream') }
        : { type: 'ended' };
      return end;
    },
    close: () => {
      end ??= { type: 'broken', cause: new Error('the stream was closed') };
      local.close();
    },
  };
}

/** A stream that has ended before it began. */
export function endedStream(end: Exclude<StreamEvent<never>, { type: 'message' }>): StoreStream<never> {
  return { next: async () => end, close: () => {} };
}

function refusalOf(error: unknown): Extract<AttemptOutcome<never>, { type: 'refused' | 'broken' }> {
  const isInvalid = Error.isError(error) && hasCode(error, 'invalidArgument');
  return isInvalid ? { type: 'refused', isInvalid, cause: error } : { type: 'broken', cause: error };
}
