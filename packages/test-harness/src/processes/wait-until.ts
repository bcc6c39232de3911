import { createSystemRuntime, silentLogger } from '@flotilla/runtime';

/** The pause between two looks doubles from a millisecond up to this. */
const maxPauseMs = 50;
/** Other processes run in real time, so that there is no clock to be given. */
const { clock, timers } = createSystemRuntime({ logger: silentLogger });

/** Thrown by a condition that can never become true, to end the wait. */
export class HopelessError extends Error {}

/**
 * Polls until `look` returns a value; rejects after `limitMs` with the description of the condition and the last error. An error thrown by
 * `look` counts as "not yet", unless it is a `HopelessError`.
 */
export async function waitUntil<T>(
  what: string,
  look: () => Promise<T | undefined | false> | T | undefined | false,
  limitMs = 60_000,
): Promise<T> {
  const deadline = clock.monotonicMs() + limitMs;
  let last: unknown;
  for (let pauseMs = 1; ; pauseMs = Math.min(2 * pauseMs, maxPauseMs)) {
    try {
      const found = await look();
      if (found !== undefined && found !== false) return found;
    } catch (error) {
      if (error instanceof HopelessError) throw error;
      last = error;
    }
    if (clock.monotonicMs() > deadline) throw new Error(`waited ${limitMs} ms for ${what}`, { cause: last });
    await timers.sleep(pauseMs);
  }
}
