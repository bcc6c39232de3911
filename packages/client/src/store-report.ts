import { flotillapb, type MethodDefinition, type metapb } from '@flotilla/protocol';
import { askByAnyRoute } from '@flotilla/rpc/client';
import { CallDeadline, type CallOptions } from './call-deadline.ts';
import { refusedError } from './call-failure.ts';
import { DeniedError, UnavailableError } from './client-error.ts';
import type { StoreCallParts } from './store-channels.ts';

/** The status of a store, or the reason why the store could not be asked. */
export type StoreReport =
  | { readonly type: 'answered'; readonly store: metapb.Store; readonly status: flotillapb.StoreStatusResponse }
  | { readonly type: 'silent'; readonly store: metapb.Store; readonly reason: string };

/** A store's answer to a question for all stores. */
export type StoreAnswer<Response> =
  | { readonly type: 'answered'; readonly store: metapb.Store; readonly response: Response }
  | { readonly type: 'silent'; readonly store: metapb.Store; readonly reason: string };

/** The status of every store. @throws {ClientError} as `askStores`. */
export async function fetchStoreReports(parts: StoreCallParts, options: CallOptions): Promise<readonly StoreReport[]> {
  return (await askStores(parts, flotillapb.Admin.storeStatus, {}, options)).map((answer) =>
    answer.type === 'answered'
      ? { type: 'answered', store: answer.store, status: answer.response }
      : { type: 'silent', store: answer.store, reason: answer.reason },
  );
}

/**
 * Asks every store that the scheduler knows, all at once, each for at most `attemptTimeoutMs` by one way.
 *
 * @throws {ClientError} with code `unavailable`, `cancelled` or `deadlineExceeded` when the scheduler cannot be asked.
 */
export async function askStores<Request, Response>(
  parts: StoreCallParts,
  method: MethodDefinition<Request, Response>,
  request: Request,
  options: CallOptions,
): Promise<readonly StoreAnswer<Response>[]> {
  const { channels, config, schedulerClient } = parts;
  const runtime = { ...parts.runtime, links: parts.runtime.links ?? schedulerClient.links };
  using deadline = new CallDeadline(parts, options);
  const { signal } = deadline;
  try {
    const stores = await schedulerClient.getAllStores(signal);
    return await Promise.all(
      stores.map(async (store): Promise<StoreAnswer<Response>> => {
        const outcome = await askByAnyRoute(
          {
            address: store.address,
            ask: () => channels.attempt(store.id, method, request, signal, config.attemptTimeoutMs),
            isAnswer: ({ type }) => type === 'answered' || type === 'refused',
            signal,
          },
          runtime,
        );
        if (outcome.type === 'answered') return { type: 'answered', store, response: outcome.response };
        const refusal = outcome.type === 'refused' ? refusedError('status', outcome) : undefined;
        // What one store does not tell this caller, none does.
        if (refusal instanceof DeniedError) throw refusal;
        const { cause } = outcome;
        const reason = Error.isError(cause) ? cause.message : String(cause);
        return { type: 'silent', store, reason };
      }),
    );
  } catch (cause) {
    if (cause instanceof DeniedError) throw cause;
    throw deadline.ended ?? new UnavailableError('the scheduler did not tell the stores', { cause });
  }
}
