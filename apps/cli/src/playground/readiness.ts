import { poll, retryPolicies, type Timers } from '@flotilla/runtime';

const requestTimeoutMs = 2_000;

/** Resolves when `url` answers 200; rejects with the signal's reason when it aborts first. */
export async function waitUntilReady(url: string, timers: Timers, signal: AbortSignal): Promise<void> {
  await poll({ timers }, { policy: retryPolicies.change, signal }, () => answersOk(url, signal));
}

async function answersOk(url: string, signal: AbortSignal): Promise<boolean> {
  signal.throwIfAborted();
  try {
    const response = await fetch(url, { signal: AbortSignal.any([signal, AbortSignal.timeout(requestTimeoutMs)]) });
    await response.arrayBuffer();
    return response.ok;
  } catch {
    // Not listening yet, or too slow to answer: the same to whoever waits.
    return false;
  }
}
