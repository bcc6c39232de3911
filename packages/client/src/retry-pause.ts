import { pauseAfter, type Runtime } from '@flotilla/runtime';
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
  const backoffMaxMs = Math.min(config.retryMaxMs, Math.max(config.retryInitialMs, earlyPauseMs, deadline.spentMs / 8));
  const policy = { backoffInitialMs: config.retryInitialMs, backoffMaxMs };
  await pauseAfter(runtime, policy, pauses + 1, deadline.signal).catch(() => {});
}
