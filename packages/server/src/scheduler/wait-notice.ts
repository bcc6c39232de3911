import type { Runtime } from '@flotilla/runtime';

const repeatMs = 15_000;

/** Returns a function that logs `message` with the reason for a wait: at once, and again at intervals however often it is called. */
export function createWaitNotice(message: string, { clock, logger }: Runtime): (reason: string) => void {
  let nextAtMs = 0;
  return (reason) => {
    if (clock.monotonicMs() < nextAtMs) return;
    nextAtMs = clock.monotonicMs() + repeatMs;
    logger.warn(message, { reason });
  };
}
