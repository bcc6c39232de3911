import { flotillapb } from '@flotilla/protocol';
import { CallDeadline, type CallOptions } from './call-deadline.ts';
import type { StoreCallParts } from './store-channels.ts';

/** The hash that a store has of a region, or the reason why the store could not be asked. */
export type RegionHashReport =
  | { readonly type: 'answered'; readonly response: flotillapb.RegionHashResponse }
  | { readonly type: 'silent'; readonly reason: string };

/** A call may have no limit, but an attempt needs one. */
const longestAttemptMs = 3_600_000;

/**
 * Asks one store for the hash of its replica of a region; `compute` has every replica compute it anew, which its leader alone
 * can begin.
 *
 * @throws {ClientError} with code `cancelled` or `deadlineExceeded`.
 */
export async function fetchRegionHash(
  parts: StoreCallParts,
  storeId: number,
  request: flotillapb.RegionHashRequest,
  options: CallOptions,
): Promise<RegionHashReport> {
  const { channels, config } = parts;
  using deadline = new CallDeadline(parts, options);
  const method = flotillapb.Admin.regionHash;
  // The leader answers when it has read the whole region, and another request would make it begin anew. A quarter of the time is left
  // for the other replicas.
  const attemptMs = Math.max(config.attemptTimeoutMs, request.compute ? Math.floor(0.75 * deadline.limitMs) : 0);
  const outcome = await channels.attempt(
    storeId,
    method,
    request,
    deadline.signal,
    Math.min(attemptMs, longestAttemptMs),
  );
  if (outcome.type === 'answered') return { type: 'answered', response: outcome.response };
  if (deadline.ended !== undefined) throw deadline.ended;
  const { cause } = outcome;
  return { type: 'silent', reason: Error.isError(cause) ? cause.message : String(cause) };
}
