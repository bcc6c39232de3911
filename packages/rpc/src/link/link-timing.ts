/**
 * The times by which links are watched, in milliseconds. They are counted in ticks, so that a pause of this process counts as one tick
 * and is not blamed on the others.
 */
export const linkTiming = Object.freeze({
  tickMs: 100,
  /** A ping is sent when something was written and nothing was read for this long; and otherwise at the second interval. */
  unansweredMs: 200,
  pingIntervalMs: 1_000,
  /** When a ping has waited this long, the other routes are tried. */
  doubtMs: 400,
  /** After another route has answered, the present one has this long still: the address may only have woken from a pause. */
  graceMs: 200,
  /** When a ping has waited this long and no route answers, the connections are given up. */
  silenceMs: 1_400,
  /** The three times above grow by this many recent round trips, so that a busy machine is not taken for a broken link. */
  roundTrips: Object.freeze({ doubt: 2, grace: 2, silence: 6 }),
  recentRoundTrips: 10,
  /** The longest that another route is waited for. A probe that is queued at its target has `handshakeMs`. */
  trialMs: 5_000,
  /** The pauses between searches for a route. Each search costs the relays a connection. */
  search: Object.freeze({ backoffInitialMs: 300, backoffMaxMs: 4_000 }),
  /** How often the direct route is tried while there is no route at all. Each probe that is queued at the target doubles the pause. */
  silentRetry: Object.freeze({ backoffInitialMs: 500, backoffMaxMs: 4_000 }),
  /** The direct route is taken again when it has answered this many pings in a row, in time. */
  answersToReturn: 3,
  /** The relayed connections are then left this long, for the calls that they carry. */
  lingerMs: 30_000,
  /** When the clocks have gone on for this long without a tick, the process has stood still, and each connection is asked for a sign. */
  pauseMs: 2_000,
  /**
   * A connection is then cut after `trips` round trips of a new one, of which a tick has at most one. `patientTrips` outlast the pause between
   * the signs of a server that holds its caller back. Requests wait for `longestMs` at most, by when the keepalives have decided.
   */
  rollCall: Object.freeze({ trips: 4, patientTrips: 10, longestMs: 15_000 }),
  /** A link without connections is forgotten after this long. A server that takes no pings is asked again after as long. */
  unusedMs: 30_000,
});
