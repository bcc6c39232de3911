import { isForTransactions } from '@flotilla/region';
import type { Runtime } from '@flotilla/runtime';
import {
  type ClientError,
  ClosedError,
  DeadlineExceededError,
  OutcomeUnknownError,
  RegionRefusalError,
} from './client-error.ts';
import type { CommandStream } from './command-stream.ts';
import type { RawClientConfig } from './config.ts';
import type { LocalStore } from './local-store.ts';
import type { CachedRegion, RegionCache } from './region-cache.ts';
import { describeRefusal } from './region-refusal.ts';
import { LocalShortWay, RemoteShortWay, type ShortOperation, type ShortOutcome, type ShortWay } from './short-way.ts';
import type { StoreChannels } from './store-channels.ts';
import { type GiveUpReason, WaitingCalls } from './waiting-calls.ts';

/** The dependencies of direct calls. */
export interface DirectCallsOptions {
  /** A store of this process. */
  readonly localStore: LocalStore | undefined;
  readonly channels: Pick<StoreChannels, 'doubt'>;
  /** A stream that takes commands for the store now; `undefined` while there is none. */
  readonly commandsTo: (storeId: number) => Pick<CommandStream, 'begin' | 'giveUp'> | undefined;
  readonly cache: RegionCache;
  readonly config: Pick<RawClientConfig, 'attemptTimeoutMs' | 'requestTimeoutMs'>;
  readonly runtime: Pick<Runtime, 'clock' | 'timers'>;
  /** Runs an operation on the general path, with retries, within its remaining time. */
  readonly runLong: (operation: ShortOperation, options: { readonly timeoutMs: number }) => Promise<Value>;
}

type Value = Uint8Array | undefined;
type UnknownOutcome = Extract<ShortOutcome, { type: 'unknown' }>;

/** An operation that waits for its answer. */
interface DirectCall {
  readonly operation: ShortOperation;
  readonly region: CachedRegion;
  readonly way: ShortWay;
  readonly startMs: number;
  readonly resolve: (value: Value | Promise<Value>) => void;
  readonly reject: (error: ClientError) => void;
  /** The handle that `ShortWay.begin` returned for the operation. */
  begun: unknown;
}

/**
 * Operations on single keys whose region's leader is known and reached already: without a deadline, a signal and a retry loop for
 * each. An operation that is refused, or waits too long where it may be repeated, certainly had no effect, and goes through `RegionCaller` from
 * its beginning.
 */
export class DirectCalls {
  readonly #options: DirectCallsOptions;
  readonly #local: ShortWay | undefined;
  readonly #remote = new WeakMap<object, ShortWay>();
  readonly #reads: WaitingCalls<DirectCall>;
  readonly #writes: WaitingCalls<DirectCall>;

  constructor(options: DirectCallsOptions) {
    const { config, localStore, runtime } = options;
    this.#options = options;
    const execute = localStore?.execute?.bind(localStore);
    this.#local = execute && new LocalShortWay(execute);
    const { attemptTimeoutMs, requestTimeoutMs } = config;
    const giveUp = (call: DirectCall, reason: GiveUpReason): void => this.#giveUp(call, reason);
    this.#reads = new WaitingCalls(runtime, Math.min(attemptTimeoutMs, requestTimeoutMs), giveUp);
    this.#writes = new WaitingCalls(runtime, requestTimeoutMs, giveUp);
  }

  /** Ends all pending calls. */
  close(): void {
    this.#reads.close();
    this.#writes.close();
  }

  /** Runs an operation on the fast path; returns `undefined` when it needs the general path. */
  run(operation: ShortOperation): Promise<Value> | undefined {
    // What is refused is refused the long way.
    if (isForTransactions(operation.key)) return undefined;
    const region = this.#options.cache.find(operation.key);
    const way = region === undefined ? undefined : this.#wayTo(region);
    if (region === undefined || way === undefined) return undefined;
    return new Promise((resolve, reject) => {
      const startMs = this.#options.runtime.clock.monotonicMs();
      const call: DirectCall = { operation, region, way, startMs, resolve, reject, begun: undefined };
      const calls = operation.name === 'get' ? this.#reads : this.#writes;
      const place = calls.add(call);
      call.begun = way.begin(region, operation, (outcome) => {
        if (!calls.delete(place)) return;
        if (outcome.type === 'done') resolve(outcome.value);
        else this.#fail(call, outcome);
      });
    });
  }

  #fail(call: DirectCall, outcome: Exclude<ShortOutcome, { type: 'done' }>): void {
    if (outcome.type === 'unknown') {
      if (outcome.isLost) this.#avoid(call.region);
      if (call.operation.name !== 'get') {
        call.reject(unknownError(call, outcome));
        return;
      }
    }
    this.#repeat(call);
  }

  #giveUp(call: DirectCall, reason: GiveUpReason): void {
    const { operation, region, reject, way } = call;
    const { name } = operation;
    const wasSent = way.giveUp(call.begun);
    const mayMatter = wasSent && name !== 'get';
    if (reason === 'closed' && !mayMatter) reject(new ClosedError('the client was closed'));
    else if (mayMatter) {
      const text = reason === 'closed' ? 'the client was closed' : 'the store did not answer in time';
      reject(new OutcomeUnknownError(`${name}: ${text}; it may or may not have been applied`));
    } else if (name !== 'get')
      reject(new DeadlineExceededError(`${name}: the request could not be sent to the store in time`));
    if (reason === 'closed') return;
    this.#avoid(region);
    if (name === 'get') this.#repeat(call);
  }

  #repeat({ operation, resolve, startMs }: DirectCall): void {
    const { config, runLong, runtime } = this.#options;
    const timeoutMs = Math.max(1, config.requestTimeoutMs - (runtime.clock.monotonicMs() - startMs));
    resolve(runLong(operation, { timeoutMs }));
  }

  /** Makes the next call try another peer, and look up the store's address again. */
  #avoid({ leader, region }: CachedRegion): void {
    const { cache, channels, localStore } = this.#options;
    if (leader === undefined || leader.storeId === localStore?.storeId) return;
    cache.avoid(region.id, leader);
    channels.doubt(leader.storeId);
  }

  #wayTo({ leader }: CachedRegion): ShortWay | undefined {
    if (leader === undefined) return undefined;
    const { commandsTo, localStore } = this.#options;
    if (leader.storeId === localStore?.storeId) return this.#local;
    const commands = commandsTo(leader.storeId);
    return commands && (this.#remote.get(commands) ?? this.#remoteWay(commands));
  }

  #remoteWay(commands: Pick<CommandStream, 'begin' | 'giveUp'>): ShortWay {
    const way = new RemoteShortWay(commands);
    this.#remote.set(commands, way);
    return way;
  }
}

function unknownError({ operation: { name }, region }: DirectCall, { cause, error }: UnknownOutcome): ClientError {
  if (error !== undefined) {
    const text = `${name}: ${describeRefusal(error, region.region.id)}`;
    return new OutcomeUnknownError(text, { cause: new RegionRefusalError(text, error) });
  }
  const text = `${name}: sent to store ${region.leader?.storeId}, whose answer never came; it may or may not have been applied`;
  return new OutcomeUnknownError(text, { cause });
}
