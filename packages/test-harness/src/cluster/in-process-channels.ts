import type { AttemptOutcome, LocalStore, StoreChannels, StoreStream } from '@flotilla/client';
import type { MethodDefinition } from '@flotilla/protocol';
import { onceAborted } from '@flotilla/runtime';
import type { LocalStoreCalls } from '@flotilla/server/local-store';
import { ClientLink, type ClientLinkOptions } from './client-link.ts';
import { InProcessStream } from './in-process-stream.ts';
import type { ReachableStore } from './reachable-store.ts';

/** How a client's requests travel. */
export interface InProcessChannelsOptions extends ClientLinkOptions {
  /** The running store with an id. */
  readonly storeOf: (storeId: number) => ReachableStore | undefined;
  /** Runs `arrive` now, or once the store runs on. */
  readonly arrive: (storeId: number, arrive: () => void) => void;
  /** The store in the client's own process. Single requests to it are neither encoded, delayed nor lost. */
  readonly hostId?: (() => number) | undefined;
  /** Whether a request, or its answer, is lost without a trace. */
  readonly isCut?: ((storeId: number, path: string) => boolean) | undefined;
  /** Sees each request where it arrives, as a port's guard does. */
  readonly admit?: Admit | undefined;
}

/** Gives the request that is to run, or throws the refusal. */
export type Admit = <Request>(path: string, request: Request) => Request;

/** What the sender of a request has to do with the request's wait for admission at a store. */
type Sender = NonNullable<Parameters<LocalStore['call']>[2]>;

/** A store counts as answering for this long after an answer, as it does on a real command stream. */
const aliveMs = 500;

/** The senders of calls to an embedded store, by the signals of their attempts. They give up without an abort, and have to be asked. */
export const embeddedSenders = new WeakMap<AbortSignal, Sender>();

/**
 * Carries a client's requests to the stores of a test cluster, in virtual time; a store's end breaks its pending calls. The channels are
 * one tenant of the admission controller of each store.
 */
export class InProcessChannels implements StoreChannels {
  readonly #options: InProcessChannelsOptions;
  readonly #link: ClientLink;
  readonly #heardAtMs = new Map<number, number>();

  constructor(options: InProcessChannelsOptions) {
    this.#options = options;
    this.#link = new ClientLink(options);
  }

  attempt<Request, Response>(
    storeId: number,
    method: MethodDefinition<Request, Response>,
    request: Request,
    signal: AbortSignal,
    timeoutMs?: number,
  ): Promise<AttemptOutcome<Response>> {
    const { faults, nowMs, timers } = this.#options;
    return new Promise((resolve) => {
      if (signal.aborted) {
        resolve({ type: 'notSent', cause: signal.reason });
        return;
      }
      const end = (outcome: AttemptOutcome<Response>): void => {
        timer?.cancel();
        signal.removeEventListener('abort', giveUp);
        resolve(outcome);
      };
      // The news has to travel to the store.
      let goneAtMs = Number.POSITIVE_INFINITY;
      const giveUp = (): void => {
        goneAtMs = nowMs() + (this.#isHost(storeId) ? 0 : faults().minDelayMs);
        end({ type: 'broken', cause: new Error('the caller gave up') });
      };
      const isGone = (): boolean => nowMs() >= goneAtMs || embeddedSenders.get(signal)?.isGone?.() === true;
      const timer = timeoutMs === undefined ? undefined : timers.after(timeoutMs, giveUp);
      onceAborted(signal, giveUp);
      if (this.#options.isCut?.(storeId, method.path) === true) return;
      this.#carry(storeId, () => this.#run(storeId, method, request, isGone, end), end);
    });
  }

  stream<Request, Response>(
    storeId: number,
    method: MethodDefinition<Request, Response>,
    request: Request,
  ): StoreStream<Response> {
    const { admit, arrive, nowMs, storeOf } = this.#options;
    return new InProcessStream({ storeId, method, request, link: this.#link, nowMs, storeOf, arrive, admit });
  }

  isAnswering(storeId: number): boolean {
    const { nowMs, storeOf } = this.#options;
    if (storeOf(storeId) === undefined) return false;
    return this.#isHost(storeId) || nowMs() - (this.#heardAtMs.get(storeId) ?? Number.NEGATIVE_INFINITY) < aliveMs;
  }

  doubt(): void {}

  close(): void {}

  /** Hands in a request that has arrived. */
  #run<Request, Response>(
    storeId: number,
    method: MethodDefinition<Request, Response>,
    request: Request,
    isGone: () => boolean,
    end: (outcome: AttemptOutcome<Response>) => void,
  ): void {
    const { admit, arrive, nowMs, storeOf } = this.#options;
    if (storeOf(storeId) === undefined) {
      end({ type: 'notSent', cause: new Error(`store ${storeId} is not there`) });
      return;
    }
    arrive(storeId, () => {
      const store = storeOf(storeId);
      const isLost = (): void => end({ type: 'broken', cause: new Error(`store ${storeId} has ended`) });
      if (store === undefined) {
        isLost();
        return;
      }
      const answered = store.ledger.begin(`${method.path} since ${Math.round(nowMs())} ms`, isLost);
      const answer = (outcome: AttemptOutcome<Response>): void => {
        answered();
        const hear = (): void => {
          this.#heardAtMs.set(storeId, nowMs());
          end(outcome);
        };
        this.#carry(storeId, hear, end);
      };
      let waited: { readonly waitedMs: number } | undefined;
      const onWaited = (waitedMs: number): void => {
        waited = { waitedMs };
      };
      callStore(store.calls, method, request, this.#isHost(storeId), admit, { client: this, isGone, onWaited }).then(
        (response) => answer({ type: 'answered', response, ...waited }),
        (cause: Error & { readonly code?: unknown }) => {
          const isInvalid = cause.code === 'invalidArgument';
          const isRefused = isInvalid || cause.code === 'permissionDenied';
          answer(isRefused ? { type: 'refused', isInvalid, cause } : { type: 'broken', cause });
        },
      );
    });
  }

  /** One way over the link; a message that is lost breaks the call. */
  #carry(storeId: number, arrive: () => void, end: (outcome: AttemptOutcome<never>) => void): void {
    if (this.#isHost(storeId)) arrive();
    else this.#link.carry(arrive, () => end({ type: 'broken', cause: new Error('the connection was lost') }));
  }

  #isHost(storeId: number): boolean {
    return storeId === this.#options.hostId?.();
  }
}

/** Between processes both messages cross in their encoded form, so that what a codec would lose is lost here too. */
async function callStore<Request, Response>(
  calls: LocalStoreCalls,
  method: MethodDefinition<Request, Response>,
  request: Request,
  isHost: boolean,
  admit: Admit | undefined,
  sender: Sender,
): Promise<Response> {
  const arrived = isHost ? request : method.requestDeserialize(method.requestSerialize(request));
  const answer = calls.call(method.path, admit?.(method.path, arrived) ?? arrived, sender);
  if (answer === undefined) throw new Error(`${method.path} is not offered in process`);
  const response = (await answer) as Response;
  return isHost ? response : method.responseDeserialize(method.responseSerialize(response));
}
