import { type Overload, pauseAfter, type Runtime } from '@flotilla/runtime';
import type { Admission } from './admission/admission.ts';
import type { CallDeadline } from './call-deadline.ts';
import type { RawClientConfig } from './config.ts';

/** The longest pause between the attempts of a call's first second. */
const earlyPauseMs = 125;
/** A refused request is sent again only with this much time left, since one that the deadline cuts off has an unknown outcome. */
const leastLeftMs = 500;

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

/**
 * Waits as long as a store has asked for, and by chance up to twice that. Resolves with false, at once, if the call has to end instead. A write
 * that `isInDoubt` may have been applied. Only its repetition can tell, so nothing but its deadline ends it.
 */
export async function pauseAfterOverload(
  { retryAfterMs }: Overload,
  deadline: CallDeadline,
  admission: Admission,
  isInDoubt: boolean,
  { config, runtime }: { readonly config: RawClientConfig; readonly runtime: Runtime },
): Promise<boolean> {
  const { maxWaitMs = Number.POSITIVE_INFINITY } = config;
  const pauseMs = retryAfterMs * (1 + runtime.random.fraction());
  const fits = isInDoubt
    ? pauseMs < deadline.remainingMs
    : pauseMs + leastLeftMs < deadline.remainingMs &&
      deadline.spentMs + pauseMs < maxWaitMs &&
      admission.retryBudget.take();
  if (!fits) {
    admission.noteRefused(1);
    return false;
  }
  await runtime.timers.sleep(pauseMs, deadline.signal).catch(() => {});
  return true;
}
