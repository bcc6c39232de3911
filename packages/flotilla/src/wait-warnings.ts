import type { Runtime } from '@flotilla/runtime';

/** Short enough that somebody at a terminal does not take the program for stuck. */
const firstPauseMs = 3_000;
const longestPauseMs = 60_000;

/**
 * Tells by process warnings what a wait for other nodes lacks, until the result is disposed of. A short wait says nothing. A long one is looked
 * at after growing pauses, and warns again only when its description has changed.
 */
export function warnWhileWaiting(timers: Runtime['timers'], signal: AbortSignal, describe: () => string): Disposable {
  let told: string | undefined;
  let pauseMs = firstPauseMs;
  const look = (): void => {
    if (signal.aborted) return;
    const text = describe();
    if (text !== told) process.emitWarning(text, { type: 'FlotillaWarning', code: 'FLOTILLA_NODE_WAITING' });
    told = text;
    pauseMs = Math.min(2 * pauseMs, longestPauseMs);
    timer = timers.after(pauseMs, look);
  };
  let timer = timers.after(pauseMs, look);
  return { [Symbol.dispose]: () => timer.cancel() };
}
