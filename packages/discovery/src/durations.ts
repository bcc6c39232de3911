/** Every duration of the protocol, in milliseconds. */
export interface Durations {
  /** The interval at which clients and nodes renew their instances. */
  readonly renewMs: number;
  /** How often silent instances are looked for; renewals are counted over the same time. */
  readonly evictionRoundMs: number;
  /** An instance may be evicted after so much silence. */
  readonly leaseMs: number;
  /** The silence after which an instance may be evicted while the guard protects. */
  readonly protectedLeaseMs: number;
  /** How often the number of renewals to expect is counted anew. */
  readonly recountMs: number;
  /** A poll without news is answered after this. */
  readonly pollHoldMs: number;
  /** Start-up protection lasts so long at most. */
  readonly startupProtectionMs: number;
  /** The timeout of a request to a peer, after which the request counts as not delivered. */
  readonly peerTimeoutMs: number;
  /** The first delay before a failed delivery is retried. The delay doubles up to `maxRetryMs`. */
  readonly retryMs: number;
  readonly maxRetryMs: number;
  /** The longest delay between attempts to read a peer that did not answer at the start. */
  readonly maxSyncRetryMs: number;
  /** A peer that was sent nothing for this long is probed. */
  readonly probeMs: number;
  /** Times of cancels are remembered for so long. */
  readonly cancelMemoryMs: number;
}

/** The durations that existing clients count on. */
export const standardDurations: Durations = Object.freeze({
  renewMs: 30_000,
  evictionRoundMs: 60_000,
  leaseMs: 90_000,
  protectedLeaseMs: 3_600_000,
  recountMs: 900_000,
  pollHoldMs: 30_000,
  startupProtectionMs: 60_000,
  peerTimeoutMs: 3_000,
  retryMs: 1_000,
  maxRetryMs: 8_000,
  maxSyncRetryMs: 30_000,
  probeMs: 5_000,
  cancelMemoryMs: 3_600_000,
});

/** Requests to peers are given at least this long, however fast time is made to run. */
const leastPeerTimeoutMs = 250;

/** All durations times `scale`: a node of scale 0.02 lives fifty times as fast, to try things out. */
export function scaledDurations(scale: number): Durations {
  const scaled = Object.fromEntries(Object.entries(standardDurations).map(([name, ms]) => [name, ms * scale]));
  const durations = scaled as unknown as Durations;
  return { ...durations, peerTimeoutMs: Math.max(leastPeerTimeoutMs, durations.peerTimeoutMs) };
}
