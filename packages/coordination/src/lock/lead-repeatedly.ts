import { FlotillaError, hasCode, type Runtime, retry, retryPolicies } from '@flotilla/runtime';
import { callScope } from '../call-scope.ts';
import type { SessionHold } from './session-hold.ts';

/** A candidate, and the work that it does as the leader. */
export interface Candidacy<Hold extends SessionHold> {
  readonly runtime: Runtime;
  readonly campaign: () => Promise<Hold>;
  readonly lead: (signal: AbortSignal, hold: Hold) => unknown;
  readonly onError: (error: unknown) => void;
  readonly stop: AbortSignal;
}

/** The loop of `election.run`. A campaign begins only after the previous call of `lead` has ended, so two calls never overlap. */
export async function leadRepeatedly<Hold extends SessionHold>(candidacy: Candidacy<Hold>): Promise<void> {
  const { runtime, campaign, onError, stop } = candidacy;
  const mayRetry = (error: unknown): boolean => {
    if (!allowsAnotherTerm(error)) return false;
    onError(error);
    return true;
  };
  const plan = { policy: retryPolicies.overload, signal: stop, mayRetry };
  try {
    while (!stop.aborted) {
      if ((await retry(runtime, plan, async () => serveTerm(candidacy, await campaign()))) === 'done') return;
    }
  } catch (error) {
    if (!(stop.aborted && isAbort(error, stop))) throw error;
  }
}

async function serveTerm<Hold extends SessionHold>(
  { runtime, lead, onError, stop }: Candidacy<Hold>,
  hold: Hold,
): Promise<'done' | 'lost'> {
  using term = callScope(runtime, 'leading', {}, [stop, hold.signal]);
  const { signal } = term;
  // A hold that was released on purpose aborts with a `DOMException`.
  const isLost = (): boolean => !(hold.isHeld || hold.signal.reason instanceof DOMException);
  try {
    if (!signal.aborted) await lead(signal, hold);
    return isLost() ? 'lost' : 'done';
  } catch (error) {
    if (!(signal.aborted && isAbort(error, signal))) {
      if (!isLost()) throw error;
      onError(error);
    }
    return isLost() ? 'lost' : 'done';
  } finally {
    // A release that fails must not hide the outcome of `lead`; the leadership then ends with its ttl.
    await hold.release().catch(() => {});
  }
}

/** Whether an error only says that work has ended because of the aborted signal, or of the close behind it. */
function isAbort(error: unknown, signal: AbortSignal): boolean {
  if (error === signal.reason || hasCode(error, 'cancelled', 'closed')) return true;
  // The DOMException of jsdom is no native error.
  return (error as Error | undefined)?.name === 'AbortError';
}

/** Every term has to cope with what an interrupted one has left, so a write of unknown outcome is no reason to give up. */
function allowsAnotherTerm(error: unknown): boolean {
  return error instanceof FlotillaError && (error.isRetryable || hasCode(error, 'outcomeUnknown', 'fenced'));
}
