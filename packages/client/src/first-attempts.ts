import { type errorpb, kvrpcpb, type metapb } from '@flotilla/protocol';
import type { Runtime } from '@flotilla/runtime';
import type { CommandOutcome, CommandStream, PendingCommand } from './command-stream.ts';
import type { RawClientConfig } from './config.ts';
import type { LocalStore } from './local-store.ts';
import { firstChoice, type RegionCache } from './region-cache.ts';
import { type RegionAnswer, type RegionRequest, reportUnknownOutcome } from './region-request.ts';
import type { StoreChannels } from './store-channels.ts';
import { WaitingCalls } from './waiting-calls.ts';

/** The dependencies of first attempts. */
export interface FirstAttemptsOptions {
  readonly localStore?: LocalStore | undefined;
  /** A stream that takes commands for the store now; `undefined` while there is none. */
  readonly commandsTo?: ((storeId: number) => CommandStream | undefined) | undefined;
  readonly channels: Pick<StoreChannels, 'doubt'>;
  readonly cache: RegionCache;
  readonly config: Pick<RawClientConfig, 'attemptTimeoutMs' | 'readPreference'>;
  readonly runtime: Pick<Runtime, 'clock' | 'timers'>;
}

/** An attempt that waits for the store. */
interface Attempt {
  readonly startMs: number;
  /** Ends the attempt without an answer. */
  readonly lose: () => void;
}

/**
 * First attempts of requests that may be repeated, at a leader that is in this process or connected already: without a
 * deadline, a signal and a retry loop for each, which cost more than the store's answer. A request that fails here
 * starts again on the general path.
 */
export class FirstAttempts {
  readonly #options: FirstAttemptsOptions;
  readonly #waiting: WaitingCalls<Attempt>;

  constructor(options: FirstAttemptsOptions) {
    this.#options = options;
    this.#waiting = new WaitingCalls(options.runtime, options.config.attemptTimeoutMs, ({ lose }) => lose());
  }

  /** Ends all pending attempts. */
  close(): void {
    this.#waiting.close();
  }

  /** Makes an attempt; undefined, at once or later, when the request has to take the general path. */
  run<Request, Response extends { readonly regionError: errorpb.Error | undefined }>(
    request: RegionRequest<Request, Response>,
  ): Promise<RegionAnswer<Response> | undefined> | undefined {
    const { cache, commandsTo, config, localStore, runtime } = this.#options;
    const { isWrite, method, readPreference = config.readPreference } = request;
    if (isWrite || readPreference === 'any') return undefined;
    const located = cache.find(request.key);
    const peer = located === undefined ? undefined : firstChoice(located);
    if (located === undefined || peer === undefined) return undefined;
    const local = peer.storeId === localStore?.storeId ? localStore : undefined;
    const commands = local === undefined ? commandsTo?.(peer.storeId) : undefined;
    if (local === undefined && commands?.takes(method) !== true) return undefined;
    const { region } = located;
    const { id: regionId, regionEpoch } = region;
    const message = request.build(kvrpcpb.Context.create({ regionId, regionEpoch, peer }), region);
    const answer = local?.call(method.path, message) as Promise<Response> | undefined;
    if (local !== undefined && answer === undefined) return undefined;
    return new Promise((resolve) => {
      const lose = (): void => {
        if (commands !== undefined) this.#leave(commands, pending as PendingCommand, regionId, peer);
        reportUnknownOutcome(request);
        resolve(undefined);
      };
      const take = (response: Response): void => {
        if (!this.#waiting.delete(place)) return;
        if (response.regionError?.outcomeUnknown !== undefined) reportUnknownOutcome(request);
        resolve(response.regionError === undefined ? { response, region } : undefined);
      };
      const fail = (): void => {
        if (this.#waiting.delete(place)) lose();
      };
      answer?.then(take, fail);
      const pending = commands?.start(method, message, (outcome: CommandOutcome<Response>) => {
        if (outcome !== 'unsupported' && outcome.type === 'answered') take(outcome.response);
        else if (outcome !== 'unsupported' && outcome.type === 'broken') fail();
        else if (this.#waiting.delete(place)) resolve(undefined);
      });
      const place = this.#waiting.add({ startMs: runtime.clock.monotonicMs(), lose });
    });
  }

  /** Gives a command up, so that the next attempt asks another peer and looks up the store's address again. */
  #leave(commands: CommandStream, pending: PendingCommand, regionId: number, peer: metapb.Peer): void {
    commands.giveUp(pending);
    this.#options.cache.avoid(regionId, peer);
    this.#options.channels.doubt(peer.storeId);
  }
}
