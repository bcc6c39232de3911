import type { kvrpcpb } from '@flotilla/protocol';
import { laterOf, type Moment, mostMsBetween } from '@flotilla/txn-format';
import type { ReplicaWatermark } from './replica-watermarks.ts';

/** When a request came to a replica. */
export interface Arrival {
  readonly at: Moment;
  /** The first of the replica's rounds that began afterwards. */
  readonly round: number;
}

/** How old a watermark was when a request came. One that was asked for afterwards needs no clock. */
export function ageAt(arrival: Arrival, watermark: ReplicaWatermark): number {
  return watermark.round >= arrival.round ? 0 : mostMsBetween(watermark.askedAt, arrival.at);
}

/**
 * The timestamp at which a replica may answer a request, if its watermark may be `maxAgeMs` old; `undefined` if the replica needs a later one.
 * Invariant: the timestamp lies between the safe point and the watermark.
 */
export function versionFor(
  request: kvrpcpb.NearbyReadRequest,
  arrival: Arrival,
  watermark: ReplicaWatermark,
  { maxAgeMs, safePoint }: { readonly maxAgeMs: number; readonly safePoint: bigint },
): bigint | undefined {
  const { isFixed, minVersion, needsFresh, version } = request;
  const { upTo } = watermark;
  const earliest = laterOf(minVersion, safePoint);
  const isReadable = version > 0n && earliest <= version && version <= upTo;
  if (isFixed) return isReadable ? version : undefined;
  if (needsFresh && watermark.round < arrival.round) return undefined;
  if (isReadable && !needsFresh) return version;
  return earliest <= upTo && ageAt(arrival, watermark) <= maxAgeMs ? upTo : undefined;
}
