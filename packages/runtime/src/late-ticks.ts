/** How often a raft leader ticks, and after how many ticks it sends heartbeats. */
interface HeartbeatTiming {
  readonly tickIntervalMs: number;
  readonly heartbeatTicks: number;
}

/**
 * Tells which ticks have to send heartbeats out of turn. A busy thread ticks only once in each turn of its event loop, while its followers
 * count every tick. With long turns, heartbeats that wait for `heartbeatTicks` ticks would come after the followers' election timeout.
 */
export class LateTicks {
  readonly #heartbeatMs: number;
  #lastMs = Number.POSITIVE_INFINITY;

  constructor({ heartbeatTicks, tickIntervalMs }: HeartbeatTiming) {
    // Where every tick sends heartbeats, none has to send more.
    this.#heartbeatMs = heartbeatTicks > 1 ? heartbeatTicks * tickIntervalMs : Number.POSITIVE_INFINITY;
  }

  /** Notes a tick at a monotonic time. Returns whether a whole interval of heartbeats has passed since the tick before. */
  note(nowMs: number): boolean {
    const isLate = nowMs - this.#lastMs >= this.#heartbeatMs;
    this.#lastMs = nowMs;
    return isLate;
  }
}
