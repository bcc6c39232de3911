import { type errorpb, kvrpcpb } from '@flotilla/protocol';
import type { Runtime } from '@flotilla/runtime';
import { ClosedError } from './client-error.ts';
import type { RawClientConfig } from './config.ts';
import type { LocalStore } from './local-store.ts';
import { firstChoice, type RegionCache } from './region-cache.ts';
import type { RegionAnswer, RegionRequest } from './region-request.ts';
import { type GiveUpReason, WaitingCalls } from './waiting-calls.ts';

/** The dependencies of local attempts. */
export interface LocalAttemptsOptions {
  readonly localStore: LocalStore;
  readonly cache: RegionCache;
  readonly config: Pick<RawClientConfig, 'attemptTimeoutMs' | 'readPreference'>;
  readonly runtime: Pick<Runtime, 'clock' | 'timers'>;
}

/** An attempt that waits for the store. */
interface Attempt {
  readonly startMs: number;
  readonly end: (reason: GiveUpReason) => void;
}

/**
 * First attempts of requests that may be repeated, at a store of this process that leads their region: without a
 * deadline, a signal and a retry loop for each, which cost more than the store's answer. A request that fails here
 * starts again on the general path.
 */
export class LocalAttempts {
  readonly #options: LocalAttemptsOptions;
  readonly #waiting: WaitingCalls<Attempt>;

  constructor(options: LocalAttemptsOptions) {
    this.#options = options;
    const { config, runtime } = options;
    this.#waiting = new WaitingCalls(runtime, config.attemptTimeoutMs, ({ end }, reason) => end(reason));
  }

  /** Ends all pending attempts. */
  close(): void {
    this.#waiting.close();
  }

  /** Makes an attempt; undefined, at once or later, when the request has to take the general path. */
  run<Request, Response extends { readonly regionError: errorpb.Error | undefined }>(
    request: RegionRequest<Request, Response>,
  ): Promise<RegionAnswer<Response> | undefined> | undefined {
    const { cache, config, localStore, runtime } = this.#options;
    const { isWrite, readPreference = config.readPreference } = request;
    if (isWrite || readPreference === 'any') return undefined;
    const located = cache.find(request.key);
    const peer = located === undefined ? undefined : firstChoice(located);
    if (located === undefined || peer?.storeId !== localStore.storeId) return undefined;
    const { region } = located;
    const { id: regionId, regionEpoch } = region;
    const context = kvrpcpb.Context.create({ regionId, regionEpoch, peer });
    const answer = localStore.call(request.method.path, request.build(context, region)) as
      | Promise<Response>
      | undefined;
    if (answer === undefined) return undefined;
    return new Promise((resolve, reject) => {
      const end = (reason: GiveUpReason): void => {
        request.onDoubt?.();
        if (reason === 'closed') reject(new ClosedError('the client was closed'));
        else resolve(undefined);
      };
      const place = this.#waiting.add({ startMs: runtime.clock.monotonicMs(), end });
      answer.then(
        (response) => {
          if (!this.#waiting.delete(place)) return;
          if (response.regionError?.outcomeUnknown !== undefined) request.onDoubt?.();
          resolve(response.regionError === undefined ? { response, region } : undefined);
        },
        () => {
          if (!this.#waiting.delete(place)) return;
          request.onDoubt?.();
          resolve(undefined);
        },
      );
    });
  }
}
