import { type Runtime, retryPauseMs } from '@flotilla/runtime';
import type { CallDeadline } from './call-deadline.ts';
import type { RawClientConfig } from './config.ts';

/** The longest pause between the attempts of a call's first second. */
const earlyPauseMs = 125;

/** Waits, longer after each of the earlier `pauses`. Ends early, without an error, at the deadline. */
export async function pauseBeforeRetry(
  pauses: number,
  deadline: CallDeadline,
  { config, runtime }: { readonly config: RawClientConfig; readonly runtime: Runtime },
): Promise<void> {
  // An election takes a second or two, and a pause of the same length would double the wait.
  const retryMaxMs = Math.min(config.retryMaxMs, Math.max(config.retryInitialMs, earlyPauseMs, deadline.spentMs / 8));
  const delayMs = retryPauseMs(pauses + 1, { retryInitialMs: config.retryInitialMs, retryMaxMs }, runtime.random);
  await runtime.timers.sleep(delayMs, deadline.signal).catch(() => {});
}
