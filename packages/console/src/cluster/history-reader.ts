import { flotillapb } from '@flotilla/protocol';
import { storesAfter } from '../history/history-copier.ts';
import type { Samples } from '../history/history-copies.ts';
import type { ClusterAccess } from './cluster-access.ts';

/** The bounds of a read of a history. */
export interface HistoryCall {
  readonly signal: AbortSignal;
  readonly timeoutMs: number;
}

/** Two stores keep a copy. More are asked, since stores may have joined the ring after the loss. */
const mostAsked = 4;

/** Asks one store for samples. */
export async function askHistory(
  { channels, cluster }: ClusterAccess,
  storeId: number,
  request: flotillapb.StoreHistoryRequest,
  { signal, timeoutMs }: HistoryCall,
) {
  if (storeId === cluster.storeId && cluster.history !== undefined) {
    return { type: 'answered', response: cluster.history.read(request) } as const;
  }
  return channels.attempt(storeId, flotillapb.Admin.storeHistory, request, signal, timeoutMs);
}

/** The samples of a lost store from the fullest copy that one of the `living` stores has; none if there is no copy. */
export async function askCopies(
  access: ClusterAccess,
  request: flotillapb.StoreHistoryRequest & { readonly copyOf: number },
  living: readonly number[],
  call: HistoryCall,
): Promise<Samples> {
  const sources = storesAfter(request.copyOf, living).slice(0, mostAsked);
  const outcomes = await Promise.all(sources.map((source) => askHistory(access, source, request, call)));
  const copies = outcomes.flatMap((outcome) => {
    return outcome.type === 'answered' && outcome.response.copyOf === request.copyOf ? [outcome.response] : [];
  });
  return copies.sort((one, other) => other.traffic.length - one.traffic.length)[0] ?? { traffic: [], heat: [] };
}
